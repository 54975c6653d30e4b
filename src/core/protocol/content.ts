// The content of a message: its payload and, in a cluster, its topic and whether the payload is binary (T11 to T13 in
// docs/reference/protocol.md).
//
// Inside a node, every payload is a string. A binary payload is a *byte string*, which has one character from U+0000 to
// U+00FF per byte. Engines store such a string in one byte per character, and the code that stores, measures and
// forwards rumors needs no second case. An empty string always marks a route rumor, so no payload may be empty.
//
// Invariant: a byte string never leaves the node as text. Code that encodes, returns or prints a payload must check
// `isBinary`, usually by calling `toPublicContent`.

/** The properties that only a message in a cluster can have. Unused properties are absent. */
export interface ContentAttributes {
  readonly topic?: string | undefined;
  /** True if the payload is a byte string. */
  readonly isBinary?: boolean | undefined;
}

/** The content of a message inside a node. Rumors, log entries and `client` events have this shape. */
export interface Content {
  readonly text: string;
  readonly cluster?: ContentAttributes | undefined;
}

/** The content of a message as clients see it. */
export interface PublicContent {
  /** The payload of a text message. Empty for a binary message. */
  readonly text: string;
  /** The payload of a binary message. */
  readonly data?: Uint8Array | undefined;
  /** The topic, or an empty string if the message has none. */
  readonly topic: string;
}

/** Creates the content of a message from a client's payload. An empty topic means that the message has none. */
export function createContent(payload: string | Uint8Array, topic = ''): Content {
  if (typeof payload === 'string') return topic === '' ? { text: payload } : { text: payload, cluster: { topic } };
  return { text: toByteString(payload), cluster: topic === '' ? { isBinary: true } : { topic, isBinary: true } };
}

export function toPublicContent({ text, cluster }: Content): PublicContent {
  const topic = cluster?.topic ?? '';
  return cluster?.isBinary === true ? { text: '', data: fromByteString(text), topic } : { text, topic };
}

/** Returns whether a message has a topic or a binary payload, and therefore requires a cluster. */
export function hasAttributes({ cluster }: Content): boolean {
  return cluster?.topic !== undefined || cluster?.isBinary === true;
}

/** Returns whether two messages have the same payload, payload type and topic. */
export function hasSameContent(one: Content, other: Content): boolean {
  return (
    one.text === other.text &&
    one.cluster?.topic === other.cluster?.topic &&
    one.cluster?.isBinary === other.cluster?.isBinary
  );
}

/** Returns a string for hashing that differs if the content differs. For plain text, the result is the text itself. */
export function contentKey(content: Content): string {
  const { text, cluster } = content;
  // The separator is an unpaired surrogate, which neither a topic nor a payload can contain.
  return hasAttributes(content) ? [cluster?.topic ?? '', cluster?.isBinary ? 'b' : 't', text].join('\uD801') : text;
}

/** Number of bytes of a binary payload that `formatPayload` shows. */
const PREVIEW_BYTES = 16;

/** Returns the text of a message, or a printable summary of a binary payload such as `[binary, 2 bytes: 00ff]`. */
export function formatPayload({ text, data }: Omit<PublicContent, 'topic'>): string {
  if (data === undefined) return text;
  const hex = Array.from(data.subarray(0, PREVIEW_BYTES), (byte) => byte.toString(16).padStart(2, '0')).join('');
  const size = data.length === 1 ? '1 byte' : `${data.length} bytes`;
  return `[binary, ${size}: ${hex}${data.length > PREVIEW_BYTES ? '...' : ''}]`;
}

/** Number of bytes that are converted in one call, which stays well below the engines' limits on arguments. */
const CONVERSION_BYTES = 8_192;

export function toByteString(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += CONVERSION_BYTES)
    text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + CONVERSION_BYTES)) as string;
  return text;
}

export function fromByteString(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
