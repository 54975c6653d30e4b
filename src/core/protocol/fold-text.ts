// The rule by which `MessageFilter.text_contains` compares texts, and by which the default mode compares file names.

/**
 * Returns the form of a text in which searches compare it, which is the same for all spellings that differ only in
 * letter case or in the encoding of accented letters.
 *
 * Lower case alone would not do, because the lower case of "Σ" depends on its position in a word, and "ß" must equal
 * "SS". Upper case alone would keep "ẞ" apart from "ß". The lower case of the Turkish "İ" is "i" followed by a
 * combining dot, which is removed.
 */
export function foldText(text: string): string {
  return text.toLowerCase().replaceAll('i\u0307', 'i').toUpperCase().normalize();
}
