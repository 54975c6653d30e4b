import UPNG from 'upng-js';

/** The UI has few colors, so a palette makes the files much smaller without a visible loss. */
const PALETTE_SIZE = 256;

/**
 * Combines screenshots into an animated PNG (APNG) that loops forever.
 *
 * @param {Uint8Array[]} screenshots PNG files of equal width and height, one per frame.
 * @param {number[]} delaysMs Display time of each frame, in milliseconds.
 */
export function encodeAnimatedPng(screenshots, delaysMs) {
  const images = screenshots.map((file) => UPNG.decode(file));
  const frames = images.flatMap((image) => UPNG.toRGBA8(image));
  const [{ width, height }] = images;
  return Buffer.from(UPNG.encode(frames, width, height, PALETTE_SIZE, delaysMs));
}
