// Displays untrusted node and file names safely, and matches the names that users type.
//
// Anyone can choose a name that looks like another name, so invisible and confusable characters are escaped for
// display. Unicode can also encode one letter in several ways: keyboards produce `é` as one code point (NFC), while
// macOS file names use two (NFD). Names are never normalized on the wire or when they identify a node.

/** Matches printable ASCII words separated by single spaces. Such names need no escaping or normalization. */
const PLAIN_ASCII = /^[!-~]+(?: [!-~]+)*$/;

/** Matches characters that are invisible or that look like an ordinary space. */
const INVISIBLE = new RegExp(
  [
    /(?!\u200d|\ufe0f)[\p{Default_Ignorable_Code_Point}\p{Cf}]/u, // Zero-width characters and bidirectional controls.
    // The variation selector U+FE0F and the zero-width joiner U+200D are allowed only as part of an emoji.
    /(?<!\p{Extended_Pictographic})\ufe0f/u,
    /(?<!\p{Extended_Pictographic}|\p{Emoji_Modifier}|\ufe0f)\u200d|\u200d(?!\p{Extended_Pictographic})/u,
    /[\p{Cc}\p{Zl}\p{Zp}\u2800]|[^\P{Zs} ]|^ +| +$/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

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
