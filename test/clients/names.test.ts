// Tests that the three clients list the same error reasons, strategies and version as the server, and that the
// TypeScript types reject misspellings. The type check fails if a line after `@ts-expect-error` has no error.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, expectTypeOf, test } from 'vitest';
import type { EngineName, ErrorReason, PeersterError, StrategyNameOrPath } from '../../clients/typescript/src/index.js';
import { Network } from '../../clients/typescript/src/network.js';
import type { PeersterFixtures } from '../../clients/typescript/src/testing/vitest.js';
import { GRPC_STATUS_CODES } from '../../src/api/status-codes.js';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import type { ErrorCode } from '../../src/core/protocol/errors.js';
import { ENGINE_KINDS } from '../../src/testbed/scenario/scenario-node.js';
import { ROOT } from '../architecture/sources.js';

const CLIENT_REASONS = [
  'CLIENT_CLOSED',
  'HANDLER_FAILED',
  'INVALID_CREDENTIALS',
  'NOT_STARTED',
  'UNTRUSTED_SERVER',
] as const;
const REASONS = [...Object.keys(GRPC_STATUS_CODES), ...CLIENT_REASONS];

/** Returns the double-quoted strings in the parts of a file that match `pattern`, sorted. */
function readStrings(path: string, pattern: RegExp): string[] {
  const parts = readFileSync(join(ROOT, path), 'utf8').match(pattern) ?? [];
  return (parts.join().match(/"[^"]*"/g) ?? []).map((quoted) => quoted.slice(1, -1)).sort();
}

test("every client lists the server's error reasons and the client-side reasons", () => {
  expect(readStrings('clients/python/src/peerster/errors.py', /^ErrorReason = Literal\[[^\]]*/m)).toEqual(
    [...REASONS, 'SWEEP_FAILED', ''].sort(),
  );
  expect(readStrings('clients/go/reasons.go', /^\tReason\w+ += .*/gm)).toEqual([...REASONS].sort());
  expectTypeOf<ErrorReason>().toEqualTypeOf<ErrorCode | (typeof CLIENT_REASONS)[number] | ''>();
});

test('every client lists the built-in strategies', () => {
  const strategies = Object.keys(BUILT_IN_STRATEGIES).sort();
  expect(readStrings('clients/python/src/peerster/enums.py', /^StrategyName = .*/m)).toEqual(strategies);
  expect(readStrings('clients/go/enums.go', /^\tStrategy\w+ += .*/gm)).toEqual(strategies);
  expectTypeOf<keyof typeof BUILT_IN_STRATEGIES>().toExtend<StrategyNameOrPath>();
});

test('the Python and TypeScript clients list the engines', () => {
  expect(readStrings('clients/python/src/peerster/enums.py', /^EngineName = .*/m)).toEqual([...ENGINE_KINDS].sort());
  expectTypeOf<EngineName>().toEqualTypeOf<(typeof ENGINE_KINDS)[number]>();
});

test('the Python and Go clients have the version in package.json', () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  expect(readStrings('clients/python/src/peerster/__init__.py', /^__version__ = .*/m)).toEqual([version]);
  expect(readStrings('clients/go/version.go', /^const Version = .*/m)).toEqual([version]);
});

/** Never runs. Only the type check uses this function. */
async function _misspell({ startNetwork, startNode }: PeersterFixtures, error: PeersterError): Promise<boolean> {
  await startNetwork({ nodes: 3, engine: 'local', strategy: 'mongering' });
  await startNode({ strategy: `${ROOT}/flood.ts` });
  // @ts-expect-error: misspelled option
  await startNetwork({ node: 3 });
  // @ts-expect-error: misspelled engine
  await startNetwork({ engine: 'Local' });
  // @ts-expect-error: misspelled strategy
  await startNetwork({ strategy: 'monger' });
  // @ts-expect-error: misspelled option
  await startNode({ peer: [] });
  // @ts-expect-error: misspelled strategy
  await startNode({ strategy: 'trees' });
  await Network.open('', '', { strategy: 'tree' });
  // @ts-expect-error: misspelled strategy
  await Network.open('', '', { strategy: 'trees' });
  // @ts-expect-error: misspelled reason
  return error.reason === 'TIMEOUT';
}
