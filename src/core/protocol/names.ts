// Escapes invisible characters in untrusted text, and matches the names that users type.
//
// Unicode can encode one letter in several ways: keyboards produce `é` as one code point (NFC), while macOS file names
// use two (NFD). Names are never normalized on the wire or when they identify a node.

/** Matches printable ASCII words separated by single spaces. Such names need no escaping or normalization. */
export const PLAIN_ASCII = /^[!-~]+(?: [!-~]+)*$/;

/** Matches characters that are invisible or that look like an ordinary space. */
const INVISIBLE = new RegExp(
  [
    /(?!\u200d|\ufe0f)[\p{Default_Ignorable_Code_Point}\p{Cf}]/u, // Zero-width characters and bidirectional controls.
    // The variation selector U+FE0F and the zero-width joiner U+200D are allowed only as part of an emoji.
    /(?<!\p{Extended_Pictographic})\ufe0f/u,
    /(?<!\p{Extended_Pictographic}|\p{Emoji_Modifier}|\ufe0f)\u200d|\u200d(?!\p{Extended_Pictographic})/u,
    // Without the lookbehind, a long sequence of inner spaces would take quadratic time.
    /[\p{Cc}\p{Zl}\p{Zp}\u2800]|[^\P{Zs} ]|^ +|(?<! ) +$/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

/**
 * Escapes invisible characters and bidirectional controls in text that contains names. Homoglyphs are not escaped,
 * because a sentence may legitimately mix scripts.
 */
export function escapeInvisibleCharacters(text: string): string {
  return PLAIN_ASCII.test(text)
    ? text
    : text.replace(INVISIBLE, (characters) => Array.from(characters, escapeCharacter).join(''));
}

/**
 * Escapes a line feed as `\n`, a carriage return as `\r`, and any other character as `\u` and at least four hex digits.
 */
export function escapeCharacter(character: string): string {
  if (character === '\n') return '\\n';
  if (character === '\r') return '\\r';
  return `\\u${character.codePointAt(0)?.toString(16).padStart(4, '0')}`;
}

/**
 * Returns the name that equals `typed` after Unicode normalization. Returns undefined if no name or several names
 * match, or if `typed` is plain ASCII.
 */
export function findEquivalentName(typed: string, names: Iterable<string>): string | undefined {
  if (PLAIN_ASCII.test(typed)) return undefined;
  const normalized = typed.normalize();
  let found: string | undefined;
  for (const name of names) {
    if (name.normalize() !== normalized) continue;
    if (found !== undefined) return undefined;
    found = name;
  }
  return found;
}
