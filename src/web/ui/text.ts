import { type Timestamp, timestampDate } from '@bufbuild/protobuf/wkt';
import { options, type VNode } from 'preact';
import { escapeCharacter, escapeName } from '../../core/protocol/names.js';

/** A time of a network, ms, for people: `3.25 s`, `2:05.3 min`. */
export function formatTime(ms: number): string {
  if (ms < 60_000) return `${(ms / 1_000).toFixed(2)} s`;
  const minutes = Math.floor(ms / 60_000);
  return `${minutes}:${((ms - minutes * 60_000) / 1_000).toFixed(1).padStart(4, '0')} min`;
}

/** Every network in virtual time begins then. A real clock shows no time so near to it. */
const VIRTUAL_BEGINNING = Date.UTC(2000, 0, 1);
const VIRTUAL_END = Date.UTC(2015, 0, 1);

const TIME_UNITS = [
  { name: 'day', ms: 86_400_000 },
  { name: 'hour', ms: 3_600_000 },
  { name: 'minute', ms: 60_000 },
  { name: 'second', ms: 1_000 },
] as const;

/** When something was: the time of the day, with the date before today; in virtual time that of the network. */
export function formatMoment(time: Timestamp, now = new Date()): string {
  const date = timestampDate(time);
  if (isVirtual(date)) return formatVirtual(date);
  return date.toDateString() === now.toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

/** How long ago it was, as `3 minutes ago`; in virtual time when it was, as `at 3.25 s`. */
export function formatAge(time: Timestamp, now = Date.now()): string {
  const date = timestampDate(time);
  if (isVirtual(date)) return `at ${formatVirtual(date)}`;
  const age = now - date.getTime();
  const unit = TIME_UNITS.find(({ ms }) => age >= ms);
  if (unit === undefined) return 'just now';
  const count = Math.floor(age / unit.ms);
  return `${count} ${unit.name}${count === 1 ? '' : 's'} ago`;
}

function isVirtual(date: Date): boolean {
  return date.getTime() < VIRTUAL_END;
}

function formatVirtual(date: Date): string {
  return formatTime(date.getTime() - VIRTUAL_BEGINNING);
}

/** A text with its end left out where it has more than so many characters. */
export function shorten(text: string, most: number): string {
  const characters = Array.from(text.slice(0, 2 * most + 2)); // a character has at most two units
  return characters.length > most ? `${characters.slice(0, most).join('')}…` : text;
}

/**
 * Characters that change a text unseen: control characters other than those of lines and tabs, those that turn the direction of what stands beside
 * them, and those without any width. Joiners and marks that scripts and emojis need are none.
 */
const HIDDEN =
  /[\0-\x08\v\f\x0e-\x1f\x7f-\x9f\xad\u115f\u1160\u180e\u200b\u2028-\u202e\u2060-\u206f\u3164\ufeff\uffa0\ufff9-\ufffb]/g;

/** The text of a stranger as a reader must see it: what would change it unseen is written out, as `\u202e`. */
export function readableText(text: string): string {
  return text.replace(HIDDEN, escapeCharacter);
}

/** Attributes that people read. */
const READ = ['title', 'placeholder', 'aria-label', 'aria-valuetext'] as const;

/** A piece of the page before it is drawn; Preact gives texts no type. */
type Piece = VNode<Record<string, unknown>> | { readonly type: null; props: unknown };

/**
 * Makes every text of the page readable, wherever it stands: names of nodes and files, messages and errors come from strangers, and one place cannot be
 * forgotten. A `bdi` has a name, which may look like another one also by its letters. What users write in fields stays as it is. To be called before the page is drawn.
 */
export function makeTextsReadable(): void {
  const before = options.vnode?.bind(options);
  options.vnode = (vnode) => {
    before?.(vnode);
    const piece = vnode as Piece;
    if (piece.type === null) piece.props = toReadable(piece.props);
    else if (typeof piece.type === 'string') {
      for (const name of READ) if (name in piece.props) piece.props[name] = toReadable(piece.props[name]);
      const { children } = piece.props;
      if (piece.type === 'bdi' && typeof children === 'string') piece.props['children'] = escapeName(children);
    }
  };
}

function toReadable(value: unknown): unknown {
  return typeof value === 'string' ? readableText(value) : value;
}
