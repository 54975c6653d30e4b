import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { parseJsonRequest } from '../../src/api/gateway/json.js';
import { findMethod } from '../../src/cli/debug/call.js';

const PAGE = readFileSync(fileURLToPath(new URL('../../docs/guides/control-networks.md', import.meta.url)), 'utf8');
const CALLS = [...PAGE.matchAll(/peerster call (?:--\S+ \S+ )*(\w+)(?:[ \n]+'([^']*)')?/g)].map(
  ([, method, json]) => [method, json ?? '{}'] as const,
);

test('docs/guides/control-networks.md contains example API calls', () => {
  expect(CALLS.map(([method]) => method)).toEqual(['RunTimeline', 'Advance', 'Explain', 'GetVersionVector']);
});

test.each(CALLS)('the %s example in docs/guides/control-networks.md has a valid request: %s', (method, json) => {
  expect(parseJsonRequest(findMethod(method as string).input, json)).toBeDefined();
});

test('docs/guides/network-files.md mentions every network file in examples/networks', () => {
  const directory = new URL('../../', import.meta.url);
  const pages = readFileSync(new URL('docs/guides/network-files.md', directory), 'utf8');
  const files = readdirSync(new URL('examples/networks', directory)).filter((name) => name.endsWith('.yaml'));
  expect(files.filter((name) => !pages.includes(`examples/networks/${name}`))).toEqual([]);
});
