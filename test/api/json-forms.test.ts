// The JSON gateway and `peerster call` use protobuf-es, whereas the TypeScript client and `--json` use the code that
// ts-proto generates. These tests check that both read and write the same proto3 JSON.

import {
  create,
  type DescField,
  type DescMessage,
  fromJson,
  type JsonValue,
  toBinary,
  toJson,
} from '@bufbuild/protobuf';
import { DurationSchema } from '@bufbuild/protobuf/wkt';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { API_REGISTRY } from '../../src/api/registry.js';
import { Duration } from '../../src/gen/google/protobuf/duration.js';
import * as node from '../../src/gen/peerster/v1/node.js';
import * as network from '../../src/gen/peerster/v1alpha/network.js';

const MAX_NANOS = 315_576_000_000_999_999_999n;
const SAMPLES: Readonly<Record<string, string>> = {
  'google.protobuf.Duration': '-1.500s',
  'google.protobuf.Timestamp': '2026-11-02T10:11:12.131Z',
};

/** Returns a JSON value for a field whose type is a well-known type. Fails for a type that has no sample. */
function sampleOf({ message, fieldKind }: DescField): JsonValue {
  const sample = SAMPLES[message?.typeName ?? ''];
  if (sample === undefined) throw new Error(`no sample of ${message?.typeName}`);
  return fieldKind === 'list' ? [sample] : fieldKind === 'map' ? { key: sample } : sample;
}

test('the generated code converts every field of a well-known type as the JSON gateway does', () => {
  const types = [...API_REGISTRY].filter(
    (type): type is DescMessage => type.kind === 'message' && /^peerster\/.*\/(node|network)$/.test(type.file.name),
  );
  const fields = types.flatMap((type) => type.fields).filter(({ message }) => message?.typeName.startsWith('google.'));
  expect(fields.length).toBeGreaterThan(50);
  for (const field of fields) {
    const name = field.parent.typeName.split('.').slice(2).join('_');
    const generated = Reflect.get(field.parent.file.name.endsWith('node') ? node : network, name);
    const json = { [field.jsonName]: sampleOf(field) };
    const bytes = toBinary(field.parent, fromJson(field.parent, json));
    expect(generated.fromJSON(json), String(field)).toEqual(generated.decode(bytes));
    expect(generated.toJSON(generated.decode(bytes)), String(field)).toEqual(json);
  }
});

test('every Duration converts to the JSON of protobuf-es and back without a loss', async () => {
  const unit = fc.constantFrom(1n, 1_000n, 1_000_000n, 1_000_000_000n);
  const nanos = fc.oneof(...[MAX_NANOS, 2_000_000_000n].map((max) => fc.bigInt(-max, max)));
  await fc.assert(
    fc.property(nanos, unit, (exact, step) => {
      const total = exact - (exact % step);
      const duration = { seconds: total / 1_000_000_000n, nanos: Number(total % 1_000_000_000n) };
      expect(Duration.toJSON(duration)).toBe(toJson(DurationSchema, create(DurationSchema, duration)));
      expect(Duration.fromJSON(Duration.toJSON(duration))).toEqual(duration);
    }),
    { numRuns: 500 },
  );
});

test.each([5, '5', '5ms', '1e3s', '0.0000000001s', '315576000001s', { seconds: 5 }, ['5s']])(
  'Duration.fromJSON rejects %j',
  (value) => {
    expect(() => Duration.fromJSON(value)).toThrow('must be a string such as "1.5s"');
  },
);
