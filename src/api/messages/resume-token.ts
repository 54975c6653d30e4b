import { fingerprint } from '../../core/hashing/fingerprint.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import type { LogEntry } from '../../core/rumors/log.js';

/** Entries numbered without gaps: what the log of a node and the events of a network have in common. */
interface NumberedLog {
  /** Position of the oldest entry that is kept. */
  readonly oldest: number;
  /** Position after the last one. */
  readonly end: number;
  /** The entry at a position that is kept. */
  at(position: number): object;
}

/** Where to read on. `logReset`: the text was of another log, so this one is read from its beginning. */
export interface StartPosition {
  readonly number: number;
  readonly logReset: boolean;
}

/** The digits of `resume_token`, and where each of its three numbers ends. */
const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz~';
const CODES = new TextEncoder().encode(DIGITS);
const [POSITION, CHECKSUM, INCARNATION] = [7, 12, 17];

/** The characters of the last `resume_token`. Each message has one, so it must be short, and written in no time. */
const written = new Array<number>(INCARNATION).fill(0);

/**
 * The API's `resume_token` for a reader that has read all below `position`. Whoever gives it back goes on there, with whichever method and filter. It has the
 * position, a checksum of the entry before, and the log's incarnation; callers take it as it is.
 */
export function encodeResumeToken(log: NumberedLog, incarnation: string, position: number): string {
  write(position, 0, POSITION);
  write(checksumAt(log, position - 1), POSITION, CHECKSUM);
  write(idOf(incarnation), CHECKSUM, INCARNATION);
  return String.fromCharCode(...written);
}

function write(value: number, from: number, to: number): void {
  let rest = value;
  for (let at = to - 1; at >= from; at--) {
    written[at] = CODES[rest % 64] as number;
    rest = Math.floor(rest / 64);
  }
}

/** How many entries the reader has behind it. */
export const positionOf = (token: string): number => read(token, 0, POSITION);

function read(token: string, from: number, to: number): number {
  return Array.from(token.slice(from, to), (digit) => DIGITS.indexOf(digit)).reduce(
    (value, digit) => 64 * value + digit,
    0,
  );
}

/** Where `resume_token` leads. Throws INVALID_REQUEST for a text that nobody returned, and RESUME_TOKEN_EXPIRED. */
export function readResumeToken(token: string, log: NumberedLog, incarnation: string): StartPosition {
  const start = decodeResumeToken(token, log, incarnation);
  if (start.number < log.oldest)
    throw gone(
      'resume_token has expired: the next message is no longer in the log; omit the token to receive only new messages, or set from_beginning instead to start at the oldest message',
      log,
    );
  return start;
}

/**
 * The same, also where that is no longer kept. A log that has another entry before it, or none, is another one, as after a restore from a
 * backup.
 */
export function decodeResumeToken(
  token: string,
  log: NumberedLog,
  incarnation: string,
  field = 'resume_token',
): StartPosition {
  if (!/^[\w~]{17}$/.test(token))
    throw invalidRequest(`invalid ${field}: must be a token returned by this API; omit it to start over`);
  const number = positionOf(token);
  const checksum = read(token, POSITION, CHECKSUM);
  if (read(token, CHECKSUM, INCARNATION) !== idOf(incarnation) || number > log.end)
    return { number: log.oldest, logReset: true };
  const isOther = checksum !== NOT_KEPT && number > log.oldest && checksum !== checksumAt(log, number - 1);
  return isOther ? { number: log.oldest, logReset: true } : { number, logReset: false };
}

/** Its metadata key `oldestOffset` is the number of the oldest entry that is kept, from 1. */
export function gone(message: string, log: NumberedLog): PeersterError {
  return new PeersterError('RESUME_TOKEN_EXPIRED', message, { oldestOffset: String(log.oldest + 1) });
}

/** The last answer of `idOf`: one message after the other asks for the same. */
let latest = { incarnation: '', id: 0 };

/** 30 bits. */
function idOf(incarnation: string): number {
  if (latest.incarnation !== incarnation) latest = { incarnation, id: fingerprint(incarnation) % 2 ** 30 };
  return latest.id;
}

/** The checksum of an entry that is no longer there. */
const NOT_KEPT = 0;

/** 30 bits of an entry. The beginning of its text is enough, since rumors have an id of their own. */
function checksumAt(log: NumberedLog, position: number): number {
  if (position < log.oldest) return NOT_KEPT;
  const { origin = '', id = 0, text = '' } = log.at(position) as Partial<LogEntry>;
  return mix(mix(id, origin, origin.length), text, 24) >>> 2 || 1;
}

/** One multiplication a character: with `fingerprint`, watches were a tenth slower. */
function mix(hash: number, text: string, most: number): number {
  let mixed = hash;
  for (let at = 0; at < text.length && at < most; at++) mixed = Math.imul(mixed ^ text.charCodeAt(at), 2_654_435_761);
  return mixed ^ (mixed >>> 15);
}
