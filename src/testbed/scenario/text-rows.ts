import { PeersterError } from '../../core/protocol/errors.js';

export interface TextRow {
  /** From 1. */
  readonly line: number;
  readonly text: string;
  /** A tab, a semicolon or a comma; a blank where blanks separate. */
  readonly separator: string;
  readonly fields: readonly string[];
}

/** Takes what a reader of a file has to say besides its result: what it leaves out or takes for granted. */
export type AddNote = (message: string) => void;

/** Where times since 1970 begin in a run: at the first one that was read of the traces of one file. */
export interface WallClock {
  /** ms since 1970. */
  start?: number;
}

/** The first of these that a line has separates its fields; a bar does where it stands between words, or between blanks. */
const SEPARATORS = ['\t', ';', ','];
const BAR = /^[^\s|]+(?:\|[^\s|]+)+$|\s\|\s/;
/** All that come, and never fewer: else a line of blanks is read again from each of them. */
const BLANKS = '(?=( *))\\1';
const QUOTED = '"([^"]*(?:""[^"]*)*)"';
const FIELD_PATTERNS: ReadonlyMap<string, RegExp> = new Map([
  ...[...SEPARATORS, '|'].map(
    (separator) =>
      [separator, new RegExp(`${BLANKS}(?:${QUOTED}|((?!")[^${separator}]*)) *[${separator}]`, 'y')] as const,
  ),
  [' ', new RegExp(`()(?:${QUOTED}|([^\\s;,"][^\\s;,]*))[\\s;,]+`, 'y')] as const,
]);
/** What comes before a # between blanks that stands in no quotes. */
const UNCOMMENTED = /^(?:"[^"]*"|[^"])*?(?=\s#(?:\s|$)|$)/;
/** What NetworkX writes behind the two names of a link: a dictionary in Python's notation. */
const DICTIONARY = /^([^{]+)\{('.*)?\}$/;

/**
 * The lines of a text with their fields, separated by tabs, semicolons, commas or bars, or by blanks in a line without these. A field in double quotes may
 * have any of them in it. Empty lines and those that begin with # or % are left out, and so is what follows a # between blanks. Throws INVALID_REQUEST for a quote
 * that is not closed.
 */
export function parseRows(text: string): TextRow[] {
  return text
    .split(/\r\n|[\r\n]/)
    .map((line, at) => ({ line: at + 1, text: line.trim() }))
    .filter((row) => row.text !== '' && !/^[#%]/.test(row.text))
    .map((row) => {
      const [uncommented = row.text] = UNCOMMENTED.exec(row.text) ?? [];
      const [, content = uncommented, dictionary] = DICTIONARY.exec(uncommented) ?? [];
      const separator = separatorOf(content);
      const fields = splitFields(row.line, content.trimEnd(), separator);
      return { ...row, separator, fields: dictionary === undefined ? fields : [...fields, dictionary] };
    });
}

function separatorOf(text: string): string {
  const unquoted = text.replaceAll(/"[^"]*"/g, '""');
  // "1 2, 5" are three numbers, "New York, Boston" are two names.
  if (/^[-\d.]+ +[-\d.]+ *[\t;,]/.test(unquoted)) return ' ';
  return SEPARATORS.find((each) => unquoted.includes(each)) ?? (BAR.test(unquoted) ? '|' : ' ');
}

function splitFields(line: number, text: string, separator: string): string[] {
  const pattern = FIELD_PATTERNS.get(separator) as RegExp;
  const closed = `${text}${separator}`;
  const fields: string[] = [];
  for (pattern.lastIndex = 0; pattern.lastIndex < closed.length; ) {
    const match = pattern.exec(closed);
    if (match === null)
      throw lineError(line, `cannot parse "${text}": unterminated quote, or extra text after a closing quote`);
    fields.push((match[2]?.replaceAll('""', '"') ?? match[3] ?? '').trim());
  }
  return fields;
}

/** The words of the name of a column or an attribute: `LinkSpeedRaw` is `link speed raw`, `delay_ms` is `delay ms`. */
export function wordsOf(name: string): string {
  return splitWords(name).toLowerCase();
}

/** The same with its capitals: `Mb` is not `MB`. Either character for micro is a `u`. */
export function splitWords(name: string): string {
  const spaced = name.replaceAll(/[\u00b5\u03bc]/g, 'u').replaceAll(/([a-z\d])(?=[A-Z])/g, '$1 ');
  return spaced.replaceAll(/[^a-z\d]+/gi, ' ').trim();
}

/** A number of a row. Throws INVALID_REQUEST. */
export function parseNumberField(row: TextRow, field: number, name: string): number {
  const text = row.fields[field] ?? '';
  const value = Number(text);
  if (text === '' || !Number.isFinite(value))
    throw lineError(row.line, `invalid ${name} value "${text}" in "${row.text}": must be a number`);
  return value;
}

/** The facts are its parts, for those that show the line in another way. */
export function lineError(line: number, message: string): PeersterError {
  return new PeersterError('INVALID_REQUEST', `line ${line}: ${message}`, { line: String(line), description: message });
}
