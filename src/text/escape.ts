// Escapes untrusted text for display. Choose the function by where the text appears:
//
//   Where                                  Function             What it escapes
//   A node's or a file's name, anywhere    escapeName           invisible characters and look-alike letters
//   A line of output or of the log         escapeUnprintable    control characters and line breaks
//   Output that an error quotes            escapeInvisible      also odd spaces, which may be the cause of the error
//   A payload in a failure report          escapeControls       what would disturb a terminal or be invalid in XML
//   Text in the web UI                     escapeForPage        invisible characters, but no line breaks or joiners
//   HTML, SVG or XML source                escapeMarkup         the markup characters
//
// The core's own errors use `escapeInvisibleCharacters` in core/protocol/names.ts, because the core is a lower layer.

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

// Matches control characters other than tab, and the Unicode line and paragraph separators. Escaping these characters
// prevents remote input from injecting lines or terminal escape sequences. Lone surrogates cannot occur because all
// strings are decoded from UTF-8.
const UNPRINTABLE = /[^\P{Cc}\t]|[\u2028\u2029]/u;
const UNPRINTABLE_GLOBAL = new RegExp(UNPRINTABLE, 'gu');

/** Escapes control characters and line breaks so that the text is safe to print on one line. */
export function escapeUnprintable(text: string): string {
  return UNPRINTABLE.test(text) ? text.replace(UNPRINTABLE_GLOBAL, escapeCharacter) : text;
}

/**
 * Matches invisible characters: control and format characters, non-ASCII spaces, line separators and trailing spaces.
 */
const INVISIBLE = /[^\P{Cc}\t]|\p{Cf}|[^\P{Zs} ]|[\u2028\u2029]|(?<! ) +$/gu;

/** Escapes invisible characters so that a user can spot them in an error message. */
export function escapeInvisible(text: string): string {
  return text.replace(INVISIBLE, (match) => Array.from(match, escapeCharacter).join(''));
}

/** Escapes the characters that would break a line, disturb a terminal, or be invalid in XML. */
export function escapeControls(text: string): string {
  return text.replace(/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}\ufffe\uffff]/gu, (each) =>
    each <= '\xff' ? `\\x${toHex(each, 2)}` : `\\u${toHex(each, 4)}`,
  );
}

export function toHex(character: string, digits: number): string {
  return character.charCodeAt(0).toString(16).padStart(digits, '0');
}

/**
 * Matches invisible characters that can disguise text: control characters other than line breaks and tabs,
 * bidirectional overrides, and zero-width characters. Joiners and marks that scripts and emoji need are excluded.
 */
const DISGUISING =
  /[\0-\x08\v\f\x0e-\x1f\x7f-\x9f\xad\u115f\u1160\u180e\u200b\u2028-\u202e\u2060-\u206f\u3164\ufeff\uffa0\ufff9-\ufffb]/g;

/** Replaces invisible characters in untrusted text with escape sequences such as `\u202e`. */
export function escapeForPage(text: string): string {
  return text.replace(DISGUISING, escapeCharacter);
}

const MARKUP_ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** Escapes text for use in HTML, SVG or XML content and attributes. Removes characters that XML forbids. */
export function escapeMarkup(text: string): string {
  return text
    .replace(/[&<>"]/g, (character) => MARKUP_ENTITIES[character] as string)
    .replace(/[^\P{Cc}\t\n\r]|[\uFFFE\uFFFF]/gu, '');
}
