// Tests the encoding of replay links and the restrictions on running a replay from an untrusted link.

import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { Code } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { describe, expect, test } from 'vitest';
import { toDuration } from '../../clients/typescript/src/durations.js';
import {
  type CreateNetworkRequestSchema,
  NetworkEngine,
  ReplaySchema,
} from '../../src/gen/web/peerster/v1alpha/network_pb.js';
import { Api } from '../../src/web/api/api.js';
import { decodeReplay, encodeReplay, runReplay } from '../../src/web/network/replay.js';
import { startTestServer } from '../testbed/server/test-server.js';

const bytes = Uint8Array.from({ length: 3_000 }, (_, at) => (at * at) % 251);

describe('encodeReplay and decodeReplay', () => {
  test('decodeReplay returns the bytes that were passed to encodeReplay', async () => {
    expect(await decodeReplay(await encodeReplay(bytes))).toEqual(bytes);
    expect(await decodeReplay(await encodeReplay(new Uint8Array()))).toEqual(new Uint8Array());
  });

  test('encodeReplay uses only URL-safe characters', async () => {
    expect(await encodeReplay(bytes)).toMatch(/^#replay=[\w-]+$/);
  });

  test('decodeReplay rejects truncated and malformed URL fragments', async () => {
    const fragment = await encodeReplay(bytes);
    for (const broken of [fragment.slice(0, -20), `#replay=${fragment.slice(20)}`, '#replay=!', ''])
      await expect(decodeReplay(broken)).rejects.toThrow('copy the entire URL');
  });

  test('decodeReplay rejects data that decompresses to more than the size limit', async () => {
    const unpacked = decodeReplay(await encodeReplay(new Uint8Array(5_000_001)));
    // Compare only the length, so that a test failure does not print five million bytes.
    await expect(unpacked.then(({ length }) => length)).rejects.toThrow('copy the entire URL');
  });
});

const PAIR = { case: 'topology' as const, value: { name: 'line', nodes: 2 } };
const PROGRAM = { node: '/bin/false {ui} {gossip} {name} {peers}' };

/** Runs a replay on a server that allows external programs. */
async function startReplay(
  network: MessageInitShape<typeof CreateNetworkRequestSchema>,
  stop = new AbortController(),
  onProgress = () => {},
) {
  const { address } = await startTestServer({ programs: { allowsPrograms: true } });
  const api = new Api(createGrpcTransport({ baseUrl: `http://${address}` }), undefined);
  const replay = create(ReplaySchema, { network, endTime: toDuration(1_000) });
  return { api, finished: runReplay(api, replay, stop.signal, onProgress) };
}

describe('runReplay', () => {
  test.each<[string, MessageInitShape<typeof CreateNetworkRequestSchema>]>([
    ['for all nodes', { shape: PAIR, program: PROGRAM }],
    ['for a node', { shape: PAIR, nodes: [{ name: 'n1', program: PROGRAM }] }],
    [
      'in a file',
      { shape: { case: 'networkFile', value: `nodes: 2\ntopology: line\nprograms: {node: "${PROGRAM.node}"}` } },
    ],
  ])('runReplay refuses to start a program configured %s, even if the server allows programs', async (_, network) => {
    const { api, finished } = await startReplay({ ...network, engine: NetworkEngine.PROCESSES });
    await expect(finished).rejects.toThrow('external programs run as processes');
    expect((await api.networks.listNetworks({})).networks).toEqual([]);
  });

  test('runReplay deletes its network if it is canceled', async () => {
    const stop = new AbortController();
    const { api, finished } = await startReplay({ shape: PAIR }, stop, () => stop.abort());
    await expect(finished).rejects.toMatchObject({ code: Code.Canceled });
    expect((await api.networks.listNetworks({})).networks).toEqual([]);
  });

  test('runReplay uses the emulated engine even if the replay requests another engine', {
    tags: ['slow'],
  }, async () => {
    const { api, finished } = await startReplay({ shape: PAIR, engine: NetworkEngine.LOCAL });
    const { network } = await api.networks.getNetwork({ network: (await finished).network });
    expect(network?.engine).toBe(NetworkEngine.EMULATED);
  });
});
