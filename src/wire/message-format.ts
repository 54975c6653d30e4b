import {
  type DataBlock,
  type DataReply,
  type DataRequest,
  type Dialect,
  dataReply,
  dataRequest,
  type PrivateMessage,
  privateMessage,
  type Scope,
  type SearchReply,
  type SearchRequest,
  type SearchResult,
  type SimpleMessage,
  type StrategyMessage,
  searchReply,
  searchRequest,
  searchResult,
  simple,
  strategyMessage,
} from '../core/protocol/packet.js';
import {
  bytesFieldSize,
  closeField,
  openField,
  type ProtobufReader,
  WireType,
  writeBytesField,
  writeTextField,
  writeUintField,
  writeVarint,
} from './protobuf.js';

/** A field of a message: how its value is read and written. */
interface Field<T> {
  /** Its number times 8, and the wire type. What is written has the first one; all are read. */
  readonly tags: readonly [number, ...number[]];
  /** `before`: what the message has of it already. */
  read(reader: ProtobufReader, before: T, tag: number): T;
  write(target: Uint8Array, at: number, tag: number, value: T): number;
}

/** `greeting`: a message of its own in the same datagram. */
type Fields<M> = { readonly [Property in Exclude<keyof M, 'kind' | 'greeting'>]: Field<M[Property]> };

/**
 * A message that is nothing but its fields, as a table of them in ascending order. Rumors, Statuses and trees, which come a thousand times as often, have functions of
 * their own (codec.ts, status-message.ts).
 */
class MessageFormat<M extends object> {
  private readonly fields: readonly (readonly [property: string, field: Field<unknown>])[];
  private readonly byTag = new Map<number, readonly [property: string, field: Field<unknown>]>();
  /** Bit n: there is a field n. */
  private readonly known: number;

  /** `empty`: what a message is that has no fields. */
  constructor(
    private readonly empty: M,
    fields: Fields<M>,
  ) {
    this.fields = Object.entries<Field<unknown>>(fields);
    for (const named of this.fields) for (const tag of named[1].tags) this.byTag.set(tag, named);
    this.known = this.fields.reduce((known, [, { tags }]) => known | (1 << (tags[0] >>> 3)), 0);
  }

  read(reader: ProtobufReader): M {
    const message = { ...this.empty } as Record<string, unknown>;
    while (reader.at < reader.end) {
      const tag = reader.tag();
      const named = this.byTag.get(tag);
      if (named === undefined) reader.skip(tag, this.known);
      else message[named[0]] = named[1].read(reader, message[named[0]], tag);
    }
    return message as M;
  }

  write(message: M, target: Uint8Array, at: number): number {
    let end = at;
    for (const [property, field] of this.fields)
      end = field.write(target, end, field.tags[0], message[property as keyof M]);
    return end;
  }
}

const delimited = (number: number): [number] => [number * 8 + WireType.bytes];
/** A text that is likely to come again. */
const name = (number: number): Field<string> => ({
  tags: delimited(number),
  read: (reader) => reader.name(),
  write: writeTextField,
});
const text = (number: number): Field<string> => ({
  tags: delimited(number),
  read: (reader) => reader.text(),
  write: writeTextField,
});
const uint32 = (number: number): Field<number> => ({
  tags: [number * 8],
  read: (reader) => reader.uint32(),
  write: writeUintField,
});
const uint53 = (number: number): Field<number> => ({
  tags: [number * 8],
  read: (reader) => reader.uint53(),
  write: writeUintField,
});
const bytes = (number: number): Field<Uint8Array> => ({
  tags: delimited(number),
  read: (reader) => reader.copy(),
  write: writeBytesField,
});
/** Bytes that are left where they are: a block is too large to be copied for nothing. */
const block = (number: number): Field<Uint8Array> => ({ ...bytes(number), read: (reader) => reader.view() });

/** Numbers may come packed, in one piece or several, or one to a field; they are written packed, even when there are none, as the Go codec does. */
const numbers = (number: number): Field<readonly number[]> => ({
  tags: [number * 8 + WireType.bytes, number * 8],
  read(reader, before, tag) {
    if (tag === number * 8) return append(before, reader.uint53());
    let read = before;
    const outer = reader.enter();
    while (reader.at < reader.end) read = append(read, reader.uint53());
    reader.leave(outer);
    return read;
  },
  write(target, at, tag, values) {
    const body = openField(target, at, tag);
    let end = body;
    for (const value of values) end = writeVarint(target, end, value);
    return closeField(target, body, end);
  },
});

const message = <M extends object>(number: number, format: MessageFormat<M>): Field<M> => ({
  tags: delimited(number),
  read(reader) {
    const outer = reader.enter();
    const read = format.read(reader);
    reader.leave(outer);
    return read;
  },
  write(target, at, tag, value) {
    const body = openField(target, at, tag);
    return closeField(target, body, format.write(value, target, body));
  },
});

/** A field that may come any number of times. */
const each = <T>(field: Field<T>): Field<readonly T[]> => ({
  tags: field.tags,
  read: (reader, before, tag) => append(before, field.read(reader, undefined as T, tag)),
  write(target, at, tag, values) {
    let end = at;
    for (const value of values) end = field.write(target, end, tag, value);
    return end;
  },
});

/** A list with one more value. That of an empty message is shared by all, and never written to. */
function append<T>(list: readonly T[], value: T): readonly T[] {
  if (list.length === 0) return [value];
  (list as T[]).push(value);
  return list;
}

const NOTHING: Uint8Array = new Uint8Array(0);

/** The part of a vector that a Status speaks of. */
export type StatusRange = Extract<Scope, { kind: 'range' }>;

export const STATUS_RANGE: Field<StatusRange | undefined> = message(
  17,
  new MessageFormat<StatusRange>(
    { kind: 'range', after: '', upTo: undefined },
    {
      after: name(1),
      upTo: {
        ...name(2),
        write: (target, at, tag, upTo) => (upTo === undefined ? at : writeTextField(target, at, tag, upTo)),
      },
    },
  ),
);

export const SIMPLE = new MessageFormat<SimpleMessage>(simple('', '', ''), {
  originalName: name(1),
  relayPeerAddr: name(2),
  contents: text(3),
});

/** Course nodes write the text third and the destination fourth, reference nodes the other way round; nothing in the packet tells. */
export const PRIVATE: Readonly<Record<Dialect, MessageFormat<PrivateMessage>>> = {
  course: new MessageFormat(privateMessage('', 0, '', '', 0), {
    origin: name(1),
    id: uint32(2),
    text: text(3),
    destination: text(4),
    hopLimit: uint32(5),
  }),
  reference: new MessageFormat(privateMessage('', 0, '', '', 0), {
    origin: name(1),
    id: uint32(2),
    destination: text(3),
    text: text(4),
    hopLimit: uint32(5),
  }),
};

export const STRATEGY_MESSAGE = new MessageFormat<StrategyMessage>(strategyMessage(0, NOTHING), {
  strategy: uint32(1),
  content: bytes(2),
});

const REQUEST = { origin: name(1), destination: name(2), hopLimit: uint32(3), hashValue: bytes(4) };

export const DATA_REQUEST = new MessageFormat<DataRequest>(dataRequest('', '', 0, NOTHING), {
  ...REQUEST,
  more: each(bytes(16)),
  blocksPerReply: {
    ...uint32(17),
    write: (target, at, tag, blocks) => (blocks === 1 ? at : writeUintField(target, at, tag, blocks)),
  },
});

const DATA_BLOCK = new MessageFormat<DataBlock>(
  { hashValue: NOTHING, data: NOTHING },
  { hashValue: bytes(1), data: block(2) },
);

export const DATA_REPLY = new MessageFormat<DataReply>(dataReply('', '', 0, NOTHING, NOTHING), {
  ...REQUEST,
  data: block(5),
  more: each({
    ...message(16, DATA_BLOCK),
    /** Measured first: to move 8 KiB up for their length afterward costs more. */
    write(target, at, tag, value) {
      const size = bytesFieldSize(value.hashValue.length) + bytesFieldSize(value.data.length);
      return DATA_BLOCK.write(value, target, writeVarint(target, writeVarint(target, at, tag), size));
    },
  }),
});

export const SEARCH_REQUEST = new MessageFormat<SearchRequest>(searchRequest('', 0, []), {
  origin: name(1),
  budget: uint53(2),
  keywords: each(text(3)),
});

const SEARCH_RESULT = new MessageFormat<SearchResult>(searchResult('', NOTHING, [], 0), {
  fileName: text(1),
  metafileHash: bytes(2),
  chunkMap: numbers(3),
  chunkCount: uint53(4),
});

export const SEARCH_REPLY = new MessageFormat<SearchReply>(searchReply('', '', 0, []), {
  origin: name(1),
  destination: name(2),
  hopLimit: uint32(3),
  results: each(message(4, SEARCH_RESULT)),
  trees: each(message(16, SEARCH_RESULT)),
});
