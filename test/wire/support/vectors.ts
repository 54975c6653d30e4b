import { readFileSync } from 'node:fs';
import type { Dialect } from '../../../src/core/protocol/packet.js';
import { fromHex } from './hex.js';

interface TestVector {
  readonly name: string;
  readonly dialect: string;
  readonly hex: string;
}

interface EncodeVector extends TestVector {
  readonly value: object;
}

interface DecodeVector extends TestVector {
  readonly note: string;
  readonly go_codec: { readonly error: string; readonly value: object };
}

interface ContentVector {
  readonly text?: string;
  readonly data?: string;
  readonly topic?: string;
  readonly hash: number;
  readonly digest: number;
}

function read(file: string): unknown {
  return JSON.parse(readFileSync(new URL(`../../../docs/${file}`, import.meta.url), 'utf8'));
}

/** The reference encodings from the Go codec, which are published in docs/wire-vectors.json. */
const vectors = read('wire-vectors.json') as {
  readonly encode: readonly EncodeVector[];
  readonly decode: readonly DecodeVector[];
};
const extensions = read('extension-vectors.json') as {
  readonly encode: readonly Omit<EncodeVector, 'dialect'>[];
  readonly contents: readonly ContentVector[];
};

export const encodeVectors = vectors.encode;
export const decodeVectors = vectors.decode;
export const extensionVectors = extensions.encode;
export const contentVectors = extensions.contents;

export function dialectOf(vector: TestVector): Dialect {
  return vector.dialect === 'reference' ? 'reference' : 'course';
}

/** The datagrams of all test vectors. */
export const datagrams: readonly Uint8Array[] = [...vectors.encode, ...vectors.decode, ...extensions.encode].map(
  (vector) => fromHex(vector.hex),
);
