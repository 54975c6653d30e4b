// Text formatting for the web UI: times, names, truncation, and escaping of invisible characters in untrusted text.

import { type Timestamp, timestampDate } from '@bufbuild/protobuf/wkt';
import { options, type VNode } from 'preact';
import { nodeNameOf } from '../../core/protocol/epoch.js';
import { VIRTUAL_EPOCH_MS } from '../../core/protocol/virtual-epoch.js';
import { formatNames } from '../../testbed/scenario/node-patterns.js';
import { escapeForPage, escapeName } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { toNetworkTime } from '../../text/network-time.js';
import { OriginFormatter } from '../../text/origin.js';

/** Formats a network time given in milliseconds, for example as `3.25 s` or `2:05.3 min`. */
export function formatTime(ms: number): string {
  if (Math.round(ms / 10) < 6_000) return `${(ms / 1_000).toFixed(2)} s`;
  // Round before splitting off the minutes, so that the seconds never round up to 60.
  const tenths = Math.round(ms / 100);
  const minutes = Math.floor(tenths / 600);
  return `${minutes}:${((tenths % 600) / 10).toFixed(1).padStart(4, '0')} min`;
}

const TIME_UNITS = [
  { name: 'day', ms: 86_400_000 },
  { name: 'hour', ms: 3_600_000 },
  { name: 'minute', ms: 60_000 },
  { name: 'second', ms: 1_000 },
] as const;

/**
 * Formats a timestamp as a time of day, adding the date if it is not today. Virtual timestamps are formatted as network
 * time.
 */
export function formatTimestamp(time: Timestamp, now = new Date()): string {
  const date = timestampDate(time);
  if (isVirtual(date)) return formatVirtual(date);
  return date.toDateString() === now.toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

/** Formats a duration given in milliseconds in its largest whole unit, for example as `3 minutes`. */
export function formatDuration(ms: number): string {
  const unit = TIME_UNITS.find((each) => ms >= each.ms) ?? TIME_UNITS[3];
  return formatCount(Math.floor(ms / unit.ms), unit.name);
}

/** Formats an age given in milliseconds, for example as `3 minutes ago`. */
export function formatAge(ms: number): string {
  return ms < 1_000 ? 'just now' : `${formatDuration(ms)} ago`;
}

/** Maximum number of characters of a name in message IDs, graph labels and summaries. */
const MAX_SHORT_NAME_LENGTH = 32;

/** Truncates a node name for a place with little room. A name can have up to 255 bytes. */
export function shortenName(name: string): string {
  return truncate(name, MAX_SHORT_NAME_LENGTH);
}

/** Formats the ID of a message as the command line does, for example as `n1:3`. A long origin is truncated. */
export function formatMessageId(origin: string, id: number, origins = new OriginFormatter()): string {
  return origins.label(origin, id, shortenName(nodeNameOf(origin)));
}

/** Formats names for use in a sentence, for example `n1, n2 and n3` or `n1, n2, n3 and 4 more`. */
export function listNames(names: readonly string[], maxListed = 5): string {
  const [last, ...before] = names.toReversed();
  if (last === undefined) return 'no nodes';
  if (names.length > maxListed + 1) return formatNames(names, maxListed);
  return before.length === 0 ? last : `${before.toReversed().join(', ')} and ${last}`;
}

function isVirtual(date: Date): boolean {
  return toNetworkTime(date.getTime()) !== undefined;
}

function formatVirtual(date: Date): string {
  return formatTime(date.getTime() - VIRTUAL_EPOCH_MS);
}

/** Matches a first letter, except in a node's name: a word with a digit, or the subject of "is down" or "is paused". */
const FIRST_LETTER = /^(?![\w-]*\d|\S+ is (?:down|paused)\b)[a-z]/;

/** Capitalizes an error message and ends it with a period, so that it can be displayed on its own. */
export function asSentence(message: string): string {
  return message.replace(FIRST_LETTER, (letter) => letter.toUpperCase()).replace(/(?<![.?!])$/, '.');
}

/** Truncates a string to `maxLength` code points and appends an ellipsis if anything was removed. */
export function truncate(text: string, maxLength: number): string {
  const characters = Array.from(text.slice(0, 2 * maxLength + 2)); // A code point occupies at most two UTF-16 code units.
  return characters.length > maxLength ? `${characters.slice(0, maxLength).join('')}…` : text;
}

/** HTML attributes whose values are displayed or read aloud to the user. */
const VISIBLE_ATTRIBUTES = ['title', 'placeholder', 'aria-label', 'aria-valuetext'] as const;

/** A Preact virtual node. Text nodes have a null type and store their text in `props`. */
type RawVNode = VNode<Record<string, unknown>> | { readonly type: null; props: unknown };

/**
 * Installs a Preact hook that escapes invisible characters in all rendered text. Call this before the first render.
 *
 * Node names, file names, messages and errors are untrusted, and a global hook ensures that no component forgets to
 * escape them. The contents of `bdi` elements are names, in which look-alike letters are also escaped. The values of
 * input fields are not changed.
 */
export function installTextEscaping(): void {
  const before = options.vnode?.bind(options);
  options.vnode = (vnode) => {
    before?.(vnode);
    const raw = vnode as RawVNode;
    if (raw.type === null) raw.props = escapeIfString(raw.props);
    else if (typeof raw.type === 'string') {
      for (const name of VISIBLE_ATTRIBUTES) if (name in raw.props) raw.props[name] = escapeIfString(raw.props[name]);
      const { children } = raw.props;
      if (raw.type === 'bdi' && typeof children === 'string') raw.props['children'] = escapeName(children);
    }
  };
}

function escapeIfString(value: unknown): unknown {
  return typeof value === 'string' ? escapeForPage(value) : value;
}
