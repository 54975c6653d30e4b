import UPNG from 'upng-js';

/** A palette size of 0 selects lossless encoding in UPNG. */
const LOSSLESS = 0;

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
  return Buffer.from(UPNG.encode(frames, width, height, LOSSLESS, delaysMs));
}
