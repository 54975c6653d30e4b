// Tests that a request for the removed message signatures fails with an error that names the replacement.

import { expect, test } from 'vitest';
import { EmbeddedNode, type EmbeddedNodeOptions } from '../../src/api/embedded-node.js';
import { main } from '../../src/cli/main.js';
import { FakeIo } from './fake-io.js';

const ADVICE = /message signatures have been removed; .*-cluster-key/;

test.each<[string, Record<string, string>]>([
  ['node -sign', {}],
  ['node --sign=true', {}],
  ['node -sign-key key.pem', {}],
  ['node --trusted-keys=keys', {}],
  ['node -set=coin=50%,signatures=1', {}],
  ['node', { PEERSTER_SIGN: '1' }],
  ['node', { PEERSTER_SIGN_KEY: 'key.pem' }],
  ['node', { PEERSTER_TRUSTED_KEYS: 'keys' }],
  ['node', { PEERSTER_SET: 'signatures=1' }],
  ['keys keys alice', {}],
  ['help keys', {}],
  ['network run examples/networks/broadcast.yaml --set signatures=1', {}],
  ['network run examples/networks/broadcast.yaml --set settings.signatures=1', {}],
])('"peerster %s" with the environment %j fails with a usage error that names -cluster-key', async (command, env) => {
  const io = new FakeIo(env);
  expect([await main(command.split(' '), io), io.stderr]).toEqual([2, expect.stringMatching(ADVICE)]);
});

test.each<object>([{ signing: { key: 'key.pem' } }, { settings: { signatures: 1 } }])(
  'EmbeddedNode.open rejects %j with an error that names -cluster-key',
  async (options) => {
    await expect(EmbeddedNode.open(options as EmbeddedNodeOptions)).rejects.toThrow(ADVICE);
  },
);
