// How names of nodes and files are shown to people, and found when people type them. Anybody can choose a name that looks like another one, and the same letters
// can be written in two ways: `é` is one character on a keyboard (NFC), and two in the files of a Mac (NFD). On the wire and as identities names stay as they are.

/** Nothing to be shown or compared otherwise. */
const PLAIN = /^[!-~]+(?: [!-~]+)*$/;

/** Characters that a reader does not see, or takes for the usual blank. */
const UNSEEN = new RegExp(
  [
    /(?!\u200d|\ufe0f)[\p{Default_Ignorable_Code_Point}\p{Cf}]/u, // without width, or turning the direction
    /(?<!\p{Extended_Pictographic})\ufe0f/u, // these two make one emoji of several characters
    /(?<!\p{Extended_Pictographic}|\p{Emoji_Modifier}|\ufe0f)\u200d|\u200d(?!\p{Extended_Pictographic})/u,
    /[\p{Cc}\p{Zl}\p{Zp}\u2800]|[^\P{Zs} ]|^ +| +$/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

const WORDS = /[\p{L}\p{M}\p{N}]+/gu;
const LATIN = /\p{Script=Latin}/u;
/** Letters of alphabets that share shapes with the Latin one. */
const OTHERS = /[\p{Script=Cyrillic}\p{Script=Greek}\p{Script=Armenian}\p{Script=Cherokee}\p{Script=Coptic}]/gu;
/** Words of Cyrillic and Greek letters that could all be Latin ones. In a string, since the built program is all ASCII: a regular expression is not escaped. */
const LOOKALIKES = new RegExp('^[асеһіјӏорԛѕԝхуАВСЕНІЈКМОРԚЅТԜХУаеονρυΑΒΕΖΗΙΚΜΝΟΡΤΥΧ\\p{N}]+$', 'u');

/** Latin letters, digits and signs in other forms, which are usual beside East Asian characters only. */
const OTHER_FORMS = /[\uff01-\uff5e\u{1d400}-\u{1d7ff}]|(?=\p{L})[\u2100-\u214f]/gu;
const EAST_ASIAN = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}]/u;

/**
 * A name as people are to see it. What makes it look like another one is written out, as `\u200b`: characters that cannot be seen or turn the direction of the
 * text, letters of another alphabet among Latin ones, and words that look Latin, unless others show that the name is of that alphabet. Any other name stays as it is.
 */
export function shownName(name: string): string {
  if (PLAIN.test(name)) return name;
  const seen = shownText(name);
  const looksLatin = (seen.match(WORDS) ?? []).every((word) => LATIN.test(word) || LOOKALIKES.test(word));
  const marked = seen.replace(WORDS, (word) =>
    LATIN.test(word) || looksLatin ? word.replace(OTHERS, escapeCharacter) : word,
  );
  return EAST_ASIAN.test(name) ? marked : marked.replace(OTHER_FORMS, escapeCharacter);
}

/** A sentence that has names in it. Its words may be of several alphabets, so only what cannot be seen, or turns the direction, is written out. */
export function shownText(text: string): string {
  return PLAIN.test(text)
    ? text
    : text.replace(UNSEEN, (characters) => Array.from(characters, escapeCharacter).join(''));
}

/** `\n` and `\r` as they are written in programs, anything else as `\u` and four hex digits. */
export function escapeCharacter(character: string): string {
  if (character === '\n') return '\\n';
  if (character === '\r') return '\\r';
  return `\\u${character.codePointAt(0)?.toString(16).padStart(4, '0')}`;
}

/** The name that somebody means who has typed one that is not there: the only one of the same letters in another spelling; undefined where there is none, or several. */
export function findSpelling(typed: string, names: Iterable<string>): string | undefined {
  if (PLAIN.test(typed)) return undefined;
  const letters = typed.normalize();
  let found: string | undefined;
  for (const name of names) {
    if (name.normalize() !== letters) continue;
    if (found !== undefined) return undefined;
    found = name;
  }
  return found;
}
