/** Length above which a regular expression recognizes ASCII text faster than a loop. */
const MAX_LOOP_CHARS = 64;
const NON_ASCII = /[\u0080-\uffff]/;

/**
 * Returns the UTF-8 length of a string in bytes, without encoding it. An unpaired surrogate counts as three bytes,
 * because it is encoded as U+FFFD.
 */
export function utf8Length(text: string): number {
  let bytes = text.length;
  if (bytes > MAX_LOOP_CHARS && !NON_ASCII.test(text)) return bytes;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    if (unit < 0x800) bytes += 1;
    else if (unit >= 0xd800 && unit < 0xdc00 && isLowSurrogate(text.charCodeAt(i + 1))) {
      bytes += 2;
      i++;
    } else bytes += 2;
  }
  return bytes;
}

function isLowSurrogate(unit: number): boolean {
  return unit >= 0xdc00 && unit < 0xe000;
}
