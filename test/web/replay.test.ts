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
import { decodeReplay, encodeReplay, playReplay } from '../../src/web/network/replay.js';
import { startTestServer } from '../testbed/server/test-server.js';

const bytes = Uint8Array.from({ length: 3_000 }, (_, at) => (at * at) % 251);

describe('the address of a replay', () => {
  test('gives back the bytes that it was made of', async () => {
    expect(await decodeReplay(await encodeReplay(bytes))).toEqual(bytes);
    expect(await decodeReplay(await encodeReplay(new Uint8Array()))).toEqual(new Uint8Array());
  });

  test('has only characters that an address may have', async () => {
    expect(await encodeReplay(bytes)).toMatch(/^#replay=[\w-]+$/);
  });

  test('is refused where a part of it is missing, or it is none', async () => {
    const fragment = await encodeReplay(bytes);
    for (const broken of [fragment.slice(0, -20), `#replay=${fragment.slice(20)}`, '#replay=!', ''])
      await expect(decodeReplay(broken)).rejects.toThrow('copy the entire URL');
  });

  test('is refused where it unpacks to more than a replay has', async () => {
    const unpacked = decodeReplay(await encodeReplay(new Uint8Array(5_000_001)));
    // Its length, because no failure can show so many bytes.
    await expect(unpacked.then(({ length }) => length)).rejects.toThrow('copy the entire URL');
  });
});

const PAIR = { case: 'topology' as const, value: { name: 'line', nodes: 2 } };
const PROGRAM = { node: '/bin/false {ui} {gossip} {name} {peers}' };

/** Plays a replay on a server that starts whatever programs it is told to. */
async function play(
  network: MessageInitShape<typeof CreateNetworkRequestSchema>,
  stop = new AbortController(),
  onProgress = () => {},
) {
  const { address } = await startTestServer({ programs: { allowsPrograms: true } });
  const api = new Api(createGrpcTransport({ baseUrl: `http://${address}` }), undefined);
  const replay = create(ReplaySchema, { network, endTime: toDuration(1_000) });
  return { api, played: playReplay(api, replay, stop.signal, onProgress) };
}

describe('the replay of a link', () => {
  test.each<[string, MessageInitShape<typeof CreateNetworkRequestSchema>]>([
    ['for all nodes', { shape: PAIR, program: PROGRAM }],
    ['for a node', { shape: PAIR, nodes: [{ name: 'n1', program: PROGRAM }] }],
    [
      'in a file',
      { shape: { case: 'networkFile', value: `nodes: 2\ntopology: line\nprograms: {node: "${PROGRAM.node}"}` } },
    ],
  ])('starts no program %s, though its server may', async (_, network) => {
    const { api, played } = await play({ ...network, engine: NetworkEngine.PROCESSES });
    await expect(played).rejects.toThrow('external programs run as processes');
    expect((await api.networks.listNetworks({})).networks).toEqual([]);
  });

  test('leaves no network behind when it is broken off', async () => {
    const stop = new AbortController();
    const { api, played } = await play({ shape: PAIR }, stop, () => stop.abort());
    await expect(played).rejects.toMatchObject({ code: Code.Canceled });
    expect((await api.networks.listNetworks({})).networks).toEqual([]);
  });

  test('runs in virtual time, whatever engine it names', async () => {
    const { api, played } = await play({ shape: PAIR, engine: NetworkEngine.LOCAL });
    const { network } = await api.networks.getNetwork({ network: (await played).network });
    expect(network?.engine).toBe(NetworkEngine.EMULATED);
  });
});
