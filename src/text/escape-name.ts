// Displays untrusted node and file names safely. Anyone can choose a name that looks like another name, so invisible
// and confusable characters are escaped for display.

import { escapeCharacter, escapeInvisibleCharacters, PLAIN_ASCII } from '../core/protocol/names.js';

const WORDS = /[\p{L}\p{M}\p{N}]+/gu;

const LATIN = /\p{Script=Latin}/u;

/** Matches letters of scripts that contain homoglyphs of Latin letters. */
const CONFUSABLE_SCRIPTS =
  /[\p{Script=Cyrillic}\p{Script=Greek}\p{Script=Armenian}\p{Script=Cherokee}\p{Script=Coptic}]/gu;

/**
 * Matches words made only of digits and of Cyrillic or Greek letters that look like Latin letters. The pattern is a
 * string because the build must be pure ASCII and the bundler does not escape regular expression literals.
 */
const LOOKALIKES = new RegExp('^[асеһіјӏорԛѕԝхуАВСЕНІЈКМОРԚЅТԜХУаеονρυΑΒΕΖΗΙΚΜΝΟΡΤΥΧ\\p{N}]+$', 'u');

/**
 * Matches fullwidth, mathematical and letterlike forms of Latin characters, which are normal only in East Asian text.
 */
const LATIN_VARIANTS = /[\uff01-\uff5e\u{1d400}-\u{1d7ff}]|(?=\p{L})[\u2100-\u214f]/gu;

const EAST_ASIAN = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}]/u;

/**
 * Escapes the characters that could make a name look like another name, for example as `\u200b`.
 *
 * The function escapes invisible characters, bidirectional controls, and letters of other scripts in Latin words. It
 * also escapes words that only look Latin, unless other words show that the name really is in another script. Ordinary
 * names are returned unchanged.
 */
export function escapeName(name: string): string {
  if (PLAIN_ASCII.test(name)) return name;
  const visible = escapeInvisibleCharacters(name);
  const looksLatin = (visible.match(WORDS) ?? []).every((word) => LATIN.test(word) || LOOKALIKES.test(word));
  const marked = visible.replace(WORDS, (word) =>
    LATIN.test(word) || looksLatin ? word.replace(CONFUSABLE_SCRIPTS, escapeCharacter) : word,
  );
  return EAST_ASIAN.test(name) ? marked : marked.replace(LATIN_VARIANTS, escapeCharacter);
}
