// Passes bad values to every option of `EmbeddedNode.open`. A new option without an entry fails the type check.

import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EmbeddedNode, type EmbeddedNodeOptions } from '../../../src/index.js';
import { newDirectory } from '../../support/test-directory.js';

const BAD_STRINGS = [7, null, ''];
/** The last name is valid only in the course mode. */
const BAD_NAMES = [...BAD_STRINGS, ' ann', 'n'.repeat(239)];
const BAD_BOOLEANS = ['false', 1];
const BAD_NUMBERS = ['1', -1, Number.NaN];
const BAD_LISTS = ['127.0.0.1:9', ['no port'], ['[::1]:9']];

const BAD_VALUES: Record<keyof EmbeddedNodeOptions, readonly unknown[]> = {
  name: BAD_NAMES,
  defaultName: BAD_NAMES,
  isNamedByAddress: BAD_BOOLEANS,
  gossipAddress: [...BAD_STRINGS, 'no port'],
  advertise: [...BAD_STRINGS, 'no port'],
  peers: BAD_LISTS,
  join: BAD_LISTS,
  course: BAD_BOOLEANS,
  cluster: [...BAD_STRINGS, 'a b'],
  clusterKey: BAD_STRINGS,
  membership: BAD_BOOLEANS,
  tags: ['a=b', ['a=b'], { 'a b': '' }, { a: 'b'.repeat(600) }],
  strategy: ['treee', 7],
  settings: [7, { unknownSetting: 1 }, { antiEntropy: -1 }],
  directories: ['data', { date: 'data' }, { data: '' }, { shared: 7 }],
  sync: ['never'],
  retention: [7, { size: 1 }, { age: '30d' }, { age: 0 }, { bytes: -1 }, { bytes: Number.NaN }],
  forgetPeers: BAD_BOOLEANS,
  seed: [...BAD_NUMBERS, 0.5],
  memoryLimitBytes: [...BAD_NUMBERS, 0],
  uiPort: [...BAD_NUMBERS, 0.5, 65_536],
  uiHost: [7, '0.0.0.0'],
  maxConnections: [...BAD_NUMBERS, 0, 1.5],
  tls: [true, ''],
  tokenFile: [true, ''],
  insecure: BAD_BOOLEANS,
  onDiagnostic: ['log'],
  wrapSocket: [true],
};

/** Returns the message of the error with which the options are rejected, or undefined if the node starts. */
function findRejection(options: object): Promise<string | undefined> {
  return EmbeddedNode.open(options).then(
    (node) => node.close().then(() => undefined),
    (error: Error) => error.message,
  );
}

test('EmbeddedNode.open rejects an invalid value of every option before it touches the data directory', async () => {
  const accepted: object[] = [];
  const touched: object[] = [];
  for (const [name, values] of Object.entries(BAD_VALUES))
    for (const value of values) {
      const others = { directories: { data: newDirectory() }, uiPort: 0, ...(name === 'tags' && { cluster: 'c' }) };
      if ((await findRejection({ ...others, [name]: value })) === undefined) accepted.push({ [name]: value });
      if (readdirSync(others.directories.data).length > 0) touched.push({ [name]: value });
    }
  expect({ accepted, touched }).toEqual({ accepted: [], touched: [] });
});

test('EmbeddedNode.open accepts every option if its value is undefined', async () => {
  const options = Object.fromEntries(Object.keys(BAD_VALUES).map((name) => [name, undefined]));
  expect(await findRejection(options)).toBeUndefined();
});

test.each([
  [{ data: 'data' }, 'unknown option "data"'],
  [{ sync: 'interval' }, 'sync requires directories.data'],
  [{ retention: { age: 1_000 } }, 'retention requires directories.data'],
  [{ forgetPeers: true }, 'forgetPeers requires directories.data'],
  [{ uiHost: '::1' }, 'uiHost requires uiPort'],
  [{ maxConnections: 1 }, 'maxConnections requires uiPort'],
  [{ tls: 'certificates' }, 'tls requires uiPort'],
  [{ tokenFile: 'tokens' }, 'tokenFile requires uiPort'],
  [{ insecure: true }, 'insecure requires uiPort'],
])('EmbeddedNode.open rejects %o, which would have no effect', async (options, message) => {
  expect(await findRejection(options)).toContain(message);
});
