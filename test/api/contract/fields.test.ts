// Checks that every field of every request has an effect or is refused.
//
// Each example in field-examples.ts runs on a new emulated network, once as it is and once without each of its fields.
// The emulator is deterministic, so a field is ignored if the response and the later run of the network are the same
// without it. Merging two examples of a method tests their fields in combination.
//
// A field may be ignored only if `IGNORED` lists it, and its comment in the .proto file must then say so.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonObject,
  type JsonValue,
  toBinary,
  toJson,
} from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import { createCallContext } from '../../../src/api/call-context.js';
import { API_REGISTRY } from '../../../src/api/registry.js';
import type { RpcMethod } from '../../../src/api/rpc-method.js';
import { NetworkRegistry } from '../../../src/testbed/server/network-registry.js';
import { createInProcessApi } from '../../../src/testbed/server/network-service.js';
import { ROOT } from '../../architecture/sources.js';
import {
  type Call,
  COMBINATIONS,
  EXAMPLES,
  type Example,
  FOLLOW_UPS,
  IGNORED,
  IMPLIED,
  SETUPS,
  type Step,
  UNTESTED,
} from './field-examples.js';

/** The methods to check. The requests of RunEventLoop depend on its responses, so it has its own tests. */
const METHODS = ['peerster.v1.NodeService', 'peerster.v1alpha.NetworkService']
  .flatMap((name) => API_REGISTRY.getService(name)?.methods ?? [])
  .filter(({ name }) => name !== 'RunEventLoop');

/** The fields of responses that depend on real time or on earlier networks in this process. */
const VOLATILE_FIELDS = /Token$|^(createTime|networkId|revision|incarnation|json)$/;
/** The number of event-loop iterations after which a silent call counts as waiting for the network to run. */
const IDLE_ITERATIONS = 20;

const nameOf = ({ parent, name }: DescField): string => `${parent.name}.${name}`;

/** Returns the message type of a field's values, unless JSON represents them as something other than its fields. */
function messageOf(field: DescField): DescMessage | undefined {
  return field.fieldKind === 'map' || field.message?.typeName.startsWith('google.') ? undefined : field.message;
}

function listFields(message: DescMessage): DescField[] {
  return message.fields.flatMap((field) => {
    const nested = UNTESTED.has(nameOf(field)) ? undefined : messageOf(field);
    return [field, ...(nested === undefined ? [] : listFields(nested))];
  });
}

/** Returns, for each field that is set at any depth, a copy of the value without that field. */
function omitEach(message: DescMessage, value: JsonValue): { field: string; rest: JsonValue }[] {
  if (Array.isArray(value))
    return value.flatMap((item, at) =>
      omitEach(message, item).map(({ field, rest }) => ({ field, rest: value.with(at, rest) })),
    );
  return Object.entries(value as JsonObject).flatMap(([key, item]) => {
    const descriptor = message.fields.find(({ jsonName }) => jsonName === key) as DescField;
    const { [key]: _, ...others } = value as JsonObject;
    const nested = messageOf(descriptor);
    const inner = nested === undefined ? [] : omitEach(nested, item);
    return [
      { field: nameOf(descriptor), rest: others },
      ...inner.map(({ field, rest }) => ({ field, rest: { ...others, [key]: rest } })),
    ];
  });
}

function merge(a: JsonValue | undefined, b: JsonValue): JsonValue {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return b;
  const keys = Object.keys(b) as never[];
  return Object.assign(structuredClone(a), Object.fromEntries(keys.map((key) => [key, merge(a[key], b[key])])));
}

/** Calls a method. Returns the responses so far, to which a call that is still open keeps adding. */
async function start(api: ReadonlyMap<string, RpcMethod>, [name, request, node = 'n1']: Call, signal: AbortSignal) {
  const { parent, input, output, methodKind } = METHODS.find((each) => each.name === name) as DescMethod;
  const encoded = [request].flat().map((each) => toBinary(input, fromJson(input, each)));
  const stream = (async function* () {
    yield* encoded;
  })();
  const headers = Object.entries({ 'peerster-node': node, 'peerster-network': 'main' });
  const result = { responses: [] as JsonObject[], error: '' };
  let hasEnded = false;
  const read = async (): Promise<void> => {
    const method = api.get(`/${parent.typeName}/${name}`) as RpcMethod;
    const requests = methodKind === 'client_streaming' ? stream : (encoded[0] as Uint8Array);
    for await (const bytes of method.call(requests, createCallContext({ headers, signal })))
      result.responses.push(toJson(output, fromBinary(output, bytes)) as JsonObject);
  };
  const ended = read()
    .catch((error: Error) => (result.error = error.message))
    .finally(() => (hasEnded = true));
  if (!name.startsWith('Watch')) await ended;
  for (let count = 0; count < IDLE_ITERATIONS && !hasEnded; count++) await new Promise(setImmediate);
  return result;
}

/** Runs one call between the setup and the follow-up calls. Returns everything that can be observed, or the refusal. */
async function observe(method: string, { setup = 'plain', node }: Example, request: JsonValue) {
  const networks = new NetworkRegistry({ allowsPrograms: false, allowsStrategies: false, advice: '' });
  const api = createInProcessApi(networks);
  const finished = new AbortController();
  const earlier: Record<string, JsonObject | undefined> = {};
  /** Replaces each string of the form `$Method.field` by that field of the method's latest response. */
  const run = ([name, template, at]: Step) => {
    const text = JSON.stringify(template).replace(/"\$(\w+)\.([\w.]+)"/g, (_, source: string, path: string) =>
      JSON.stringify(path.split('.').reduce<unknown>((value, key) => (value as JsonObject)[key], earlier[source])),
    );
    return start(api, [name, JSON.parse(text), at], finished.signal);
  };
  try {
    for (const step of SETUPS[setup]) {
      const { responses, error } = await run(step);
      if (error !== '') throw new Error(`the setup step ${step[0]} failed: ${error}`);
      earlier[step[0]] = responses.at(-1);
    }
    const result = await run([method, request, node]);
    if (result.error !== '' && !result.error.startsWith('DEADLINE_EXCEEDED')) return { refusal: result.error };
    const results = [result];
    for (const followUp of FOLLOW_UPS) results.push(await run(followUp));
    for (let count = 0; count < IDLE_ITERATIONS; count++) await new Promise(setImmediate);
    return { state: JSON.stringify(results, (key, value) => (VOLATILE_FIELDS.test(key) ? undefined : value)) };
  } finally {
    finished.abort();
    await networks.close();
  }
}

/** Returns the fields of a request that have no effect, or the reason why the request is refused. */
async function findIgnored({ name, input }: DescMethod, example: Example): Promise<string[] | string> {
  const { state, refusal } = await observe(name, example, example.request);
  if (refusal !== undefined) return refusal;
  const control = await observe(name, example, example.request);
  expect(JSON.parse(control.state ?? '[]'), 'the same call must have the same outcome').toEqual(JSON.parse(state));
  const ignored: string[] = [];
  for (const { field, rest } of omitEach(input, example.request))
    if ((await observe(name, example, rest)).state === state) ignored.push(field);
  return ignored;
}

function describeIgnored(fields: readonly string[], request: JsonValue): string[] {
  const present = JSON.stringify(request);
  const isAllowed = (field: string): boolean =>
    [...IGNORED, ...IMPLIED].some(([name, partner]) => name === field && present.includes(`"${partner}":`));
  return fields.filter((field) => !isAllowed(field)).map((field) => `${field} in ${present}`);
}

test('every field of every request is either set in an example or listed as untested', () => {
  const fields = new Set(METHODS.flatMap(({ input }) => listFields(input).map(nameOf)));
  const covered = new Set(
    METHODS.flatMap(({ name, input }) =>
      (EXAMPLES[name] ?? []).flatMap(({ request }) => omitEach(input, request).map(({ field }) => field)),
    ),
  );
  const wrong = [...fields].filter((field) => covered.has(field) === UNTESTED.has(field));
  expect(wrong, wrong.join(' ')).toEqual([]);
});

test.each(IGNORED)('the comment on %s says that the field is ignored with %s', (field) => {
  const [message, name] = field.split('.');
  const protos = ['v1/node', 'v1alpha/network'].map((path) => readFileSync(join(ROOT, `proto/peerster/${path}.proto`)));
  const body = new RegExp(`^message ${message} \\{.*?^\\}`, 'ms').exec(protos.join('\n'))?.[0] ?? '';
  const comment = new RegExp(`((?: *//.*\\n)+).* ${name} = \\d+;`).exec(body)?.[1];
  expect(comment).toMatch(/ignore|no effect/i);
});

describe.each(METHODS.filter(({ name }) => name in EXAMPLES))('$name', (method) => {
  const examples = EXAMPLES[method.name] ?? [];

  const tag = method.parent.name === 'NodeService' ? 'slow' : 'extended';

  test('uses every field of its examples', { tags: [tag] }, async () => {
    const problems: string[] = [];
    for (const example of examples) {
      const ignored = await findIgnored(method, example);
      if (typeof ignored === 'string') problems.push(`${JSON.stringify(example.request)} is refused: ${ignored}`);
      else problems.push(...describeIgnored(ignored, example.request));
    }
    expect(problems, problems.join('\n')).toEqual([]);
  });

  test('uses or refuses every field of two merged examples', { tags: ['extended'] }, async () => {
    const problems: string[] = [];
    for (const [at, first] of examples.entries())
      for (const second of examples.slice(at + 1).filter(({ setup }) => setup === first.setup)) {
        if (first.isAlone || second.isAlone) continue;
        const request = merge(first.request, second.request);
        if (!isEncodable(method.input, request)) continue;
        const ignored = await findIgnored(method, { ...first, request });
        if (typeof ignored !== 'string') problems.push(...describeIgnored(ignored, request));
      }
    expect(problems, problems.join('\n')).toEqual([]);
  });
});

describe.each(METHODS.filter(({ name }) => name in COMBINATIONS))('$name', (method) => {
  test('uses or refuses every field of an unusual combination', { tags: ['slow'] }, async () => {
    const problems: string[] = [];
    for (const example of COMBINATIONS[method.name] ?? []) {
      const ignored = await findIgnored(method, example);
      if (typeof ignored !== 'string') problems.push(...describeIgnored(ignored, example.request));
    }
    expect(problems, problems.join('\n')).toEqual([]);
  });
});

/** Returns false if a request sets two fields of a `oneof`. */
function isEncodable(message: DescMessage, request: JsonValue): boolean {
  try {
    for (const each of [request].flat()) fromJson(message, each);
    return true;
  } catch (error) {
    return !String(error).includes('oneof');
  }
}
