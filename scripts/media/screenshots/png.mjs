// PNG pictures as the browser makes them, and moving ones from them (APNG), which browsers and GitHub show.
import { deflateSync, inflateSync } from 'node:zlib';

const SIGNATURE = Buffer.from('\x89PNG\r\n\x1a\n', 'latin1');
/** Bytes of a pixel by the colour type of the file: red, green, blue, and opacity. */
const CHANNELS = { 2: 3, 6: 4 };

/** Reads 8-bit colour pictures without interlacing: the rows of `pixels` lie one after the other. */
export function readPng(file) {
  const chunks = [...chunksOf(file)];
  const header = chunks.find(({ name }) => name === 'IHDR').data;
  const [width, height, channels] = [header.readUInt32BE(0), header.readUInt32BE(4), CHANNELS[header[9]]];
  if (header[8] !== 8 || channels === undefined)
    throw new Error(`a PNG of ${header[8]} bits and colour type ${header[9]}`);
  const rows = inflateSync(Buffer.concat(chunks.filter(({ name }) => name === 'IDAT').map(({ data }) => data)));
  return { width, height, channels, pixels: unfilter(rows, width * channels, height, channels) };
}

function* chunksOf(file) {
  for (let at = SIGNATURE.length; at < file.length; ) {
    const length = file.readUInt32BE(at);
    yield { name: file.toString('latin1', at + 4, at + 8), data: file.subarray(at + 8, at + 8 + length) };
    at += length + 12;
  }
}

/** Each row begins with the way in which it was written: as differences to the pixel before, above, or between. */
function unfilter(rows, stride, height, channels) {
  const pixels = Buffer.alloc(stride * height);
  for (let row = 0; row < height; row++) {
    const filter = rows[row * (stride + 1)];
    for (let column = 0; column < stride; column++) {
      const at = row * stride + column;
      const left = column < channels ? 0 : pixels[at - channels];
      const above = row === 0 ? 0 : pixels[at - stride];
      const corner = row === 0 || column < channels ? 0 : pixels[at - stride - channels];
      pixels[at] =
        rows[row * (stride + 1) + 1 + column] +
        [0, left, above, (left + above) >> 1, nearest(left, above, corner)][filter];
    }
  }
  return pixels;
}

/** The one that is nearest to `left + above − corner` (Paeth). */
function nearest(left, above, corner) {
  const [toLeft, toAbove, toCorner] = [above - corner, left - corner, left + above - 2 * corner].map(Math.abs);
  if (toLeft <= toAbove && toLeft <= toCorner) return left;
  return toAbove <= toCorner ? above : corner;
}

/** Pictures of one size, each shown for so many ms, again and again. A frame holds only what has changed, the rest of it lets the one before through. */
export function writeMovingPng(pictures, delays) {
  const [{ width, height }] = pictures;
  const header = Buffer.alloc(13);
  header.writeUInt32BE(width, 0);
  header.writeUInt32BE(height, 4);
  header.set([8, 6], 8);
  let sequence = 0;
  const frames = pictures.flatMap((picture, index) => {
    const before = pictures[index - 1];
    const area =
      before === undefined ? { left: 0, top: 0, right: width, bottom: height } : changedArea(before, picture);
    const control = frameControl(sequence++, area, delays[index]);
    const data = deflateSync(changedPixels(before, picture, area), { level: 9 });
    return before === undefined
      ? [control, chunk('IDAT', data)]
      : [control, chunk('fdAT', Buffer.concat([number(sequence++), data]))];
  });
  const animation = Buffer.concat([number(pictures.length), number(0)]);
  return Buffer.concat([
    SIGNATURE,
    chunk('IHDR', header),
    chunk('acTL', animation),
    ...frames,
    chunk('IEND', Buffer.alloc(0)),
  ]);
}

/** The smallest rectangle with all differences; one pixel where there is none. */
function changedArea(before, after) {
  const { width, height, channels, pixels } = after;
  const area = { left: width, top: height, right: 0, bottom: 0 };
  for (let at = 0; at < pixels.length; at++) {
    if (pixels[at] === before.pixels[at]) continue;
    const [x, y] = [Math.floor(at / channels) % width, Math.floor(at / channels / width)];
    area.left = Math.min(area.left, x);
    area.right = Math.max(area.right, x + 1);
    area.top = Math.min(area.top, y);
    area.bottom = y + 1;
  }
  return area.right === 0 ? { left: 0, top: 0, right: 1, bottom: 1 } : area;
}

/** The rows of an area with opacity: what is as before is clear, four zeros that take hardly any room. */
function changedPixels(before, { width, channels, pixels }, { left, top, right, bottom }) {
  const stride = (right - left) * 4 + 1;
  const rows = Buffer.alloc((bottom - top) * stride);
  for (let y = top; y < bottom; y++)
    for (let x = left; x < right; x++) {
      const from = (y * width + x) * channels;
      const isSame =
        before !== undefined && [0, 1, 2].every((channel) => pixels[from + channel] === before.pixels[from + channel]);
      if (!isSame)
        rows.set([pixels[from], pixels[from + 1], pixels[from + 2], 255], (y - top) * stride + 1 + (x - left) * 4);
    }
  return rows;
}

function frameControl(sequence, { left, top, right, bottom }, delay) {
  const places = [sequence, right - left, bottom - top, left, top].map(number);
  const control = Buffer.alloc(6);
  control.writeUInt16BE(delay, 0);
  control.writeUInt16BE(1_000, 2);
  control[5] = 1; // over the frame before
  return chunk('fcTL', Buffer.concat([...places, control]));
}

function chunk(name, data) {
  const content = Buffer.concat([Buffer.from(name, 'latin1'), data]);
  return Buffer.concat([number(data.length), content, number(checksum(content))]);
}

function number(value) {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** CRC-32. Node.js has one from 20.15 on only. */
function checksum(bytes) {
  let crc = -1;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}
