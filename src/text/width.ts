// Measures and aligns text in terminal columns. CJK characters and emoji take two columns and combining marks take
// none, so `length`, `padEnd` and `slice` misalign any text that comes from a user.
//
// Loading string-width takes tens of milliseconds. Do not import this module from code that `peerster node` loads.
import stringWidth from 'string-width';

/**
 * Matches text that contains only printable ASCII and the symbols of the live board, which are all one column wide.
 * This is a fast path, because drawing a frame measures thousands of such strings.
 */
const NARROW_TEXT = /^[ -~\u00b7\u2026\u2503\u2588\u25c6\u25cf]*$/;

/** Created on first use, because it loads Unicode data. */
let segmenter: Intl.Segmenter | undefined;

/** Returns the number of terminal columns that the text takes. */
export function displayWidth(text: string): number {
  return NARROW_TEXT.test(text) ? text.length : stringWidth(text);
}

/** Appends spaces until the text takes at least `columns` columns. */
export function alignLeft(text: string, columns: number): string {
  return text + ' '.repeat(Math.max(0, columns - displayWidth(text)));
}

/** Prepends spaces until the text takes at least `columns` columns. */
export function alignRight(text: string, columns: number): string {
  return ' '.repeat(Math.max(0, columns - displayWidth(text))) + text;
}

/** Returns the longest prefix that fits in `columns` columns without splitting a grapheme cluster. */
export function truncate(text: string, columns: number): string {
  if (NARROW_TEXT.test(text)) return text.slice(0, Math.max(0, columns));
  segmenter ??= new Intl.Segmenter();
  let width = 0;
  for (const { segment, index } of segmenter.segment(text)) {
    width += displayWidth(segment);
    if (width > columns) return text.slice(0, index);
  }
  return text;
}
