// Tests the encoding of replay links and the restrictions on running a replay from an untrusted link.

import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { Code, type Interceptor } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { describe, expect, onTestFinished, test } from 'vitest';
import { toDuration } from '../../clients/typescript/src/durations.js';
import {
  type CreateNetworkRequestSchema,
  NetworkEngine,
  ProgramInterface,
  ReplaySchema,
} from '../../src/gen/web/peerster/v1alpha/network_pb.js';
import { serveNetworks } from '../../src/testbed/server/serve-networks.js';
import { Api } from '../../src/web/api/api.js';
import { decodeReplay, encodeReplay, runReplay } from '../../src/web/network/replay.js';
import { makeTokenFile } from '../api/access/secure-server.js';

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
    await expect(unpacked.then(({ length }) => length)).rejects.toThrow('exceeds the limit of 5,000,000 bytes');
  });
});

const PAIR = { case: 'topology' as const, value: { name: 'line', nodes: 2 } };
const PROGRAM = { node: '/bin/false', programInterface: ProgramInterface.STDIO };
const FILES = { './s.mjs': Buffer.from('export default () => ({ onRumor() {} });') };

type NetworkRequest = MessageInitShape<typeof CreateNetworkRequestSchema>;

function withFile(keys: string): NetworkRequest {
  return { shape: { case: 'networkFile', value: `nodes: 2\ntopology: line\n${keys}` }, files: FILES };
}

/** Starts a server, and connects to it over HTTP with full access. */
async function connect(token?: string, allowsCode = true): Promise<Api> {
  const server = await serveNetworks({
    host: '127.0.0.1',
    port: 0,
    insecure: false,
    page: 'none',
    tokenFile: token && makeTokenFile(token),
    programs: { allowsPrograms: allowsCode, allowsStrategies: allowsCode },
  });
  onTestFinished(() => server.close());
  const sendToken: Interceptor = (next) => (request) => {
    if (token !== undefined) request.header.set('authorization', `Bearer ${token}`);
    return next(request);
  };
  const baseUrl = `http://${server.address}`;
  return new Api(createConnectTransport({ baseUrl, httpVersion: '1.1', interceptors: [sendToken] }), undefined);
}

function replay(
  api: Api,
  fields: Omit<MessageInitShape<typeof ReplaySchema>, '$typeName'>,
  stop = new AbortController(),
  onProgress = () => {},
) {
  return runReplay(api, create(ReplaySchema, { ...fields, endTime: toDuration(1_000) }), stop.signal, onProgress);
}

describe.each([
  ['without access control', undefined, true],
  ['with an admin token', 'secret', true],
  ['that allows no code', undefined, false],
])('runReplay on a server %s', (_, token, allowsCode) => {
  test.each<[string, NetworkRequest]>([
    ['a program for all nodes', { shape: PAIR, program: PROGRAM }],
    ['a program for one node', { shape: PAIR, nodes: [{ name: 'n1', program: PROGRAM }] }],
    ['a program for an unlinked node', { shape: PAIR, nodes: [{ name: 'extra', program: PROGRAM }] }],
    ['a program in a file', withFile('programs: {node: /bin/false, interface: stdio}')],
    ['an uploaded strategy', { shape: PAIR, strategy: './s.mjs', files: FILES }],
    ["a strategy on the server's disk", { shape: PAIR, strategy: '/s.mjs' }],
    ['a strategy in a file', withFile('strategy: ./s.mjs')],
    ["a strategy in a file's overrides", withFile('overrides: [{nodes: n1, strategy: ./s.mjs}]')],
    ["a strategy in a file's timeline", withFile('timeline: [{at: 0 s, add: {name: n3, strategy: ./s.mjs}}]')],
    ['attached nodes', { shape: PAIR, attached: [{ name: 'n1' }] }],
  ])('refuses a link with %s', async (_, network) => {
    const api = await connect(token, allowsCode);
    await expect(replay(api, { network })).rejects.toThrow('a replay link is not allowed to');
    expect((await api.networks.listNetworks({})).networks).toEqual([]);
  });
});

describe('runReplay', () => {
  test.each([
    ['program', { program: PROGRAM }, 'cannot have its own program'],
    ['custom strategy', { strategy: '/s.mjs' }, 'cannot run custom strategy'],
  ])('runReplay refuses an action that adds a node with a %s', async (_, node, message) => {
    const actions = [{ action: { case: 'add' as const, value: { name: 'n3', ...node } } }];
    await expect(replay(await connect(), { network: { shape: PAIR }, actions })).rejects.toThrow(message);
  });

  test.each([
    ['read', 'nodes: 2\ntopology: {file: /etc/hosts}', 'the request does not include this file'],
    ['write', 'nodes: 2\ntopology: line\npcap: /captures', 'does not write packet captures'],
  ])('runReplay cannot %s a file on the server', async (_, value, message) => {
    await expect(replay(await connect(), { network: { shape: { case: 'networkFile', value } } })).rejects.toThrow(
      message,
    );
  });

  test('runReplay leaves an unlisted network with the same name unchanged', async () => {
    const api = await connect();
    const network = { name: 'mine', shape: PAIR, engine: NetworkEngine.EMULATED, temporary: true, openExisting: true };
    await api.networks.createNetwork(network);
    expect((await replay(api, { network })).name).not.toBe('mine');
  });

  test('runReplay deletes its network if it is canceled', async () => {
    const stop = new AbortController();
    const api = await connect();
    const finished = replay(api, { network: { shape: PAIR } }, stop, () => stop.abort());
    await expect(finished).rejects.toMatchObject({ code: Code.Canceled });
    expect((await api.networks.listNetworks({})).networks).toEqual([]);
  });

  test('runReplay uses the emulated engine even if the replay requests another engine', {
    tags: ['slow'],
  }, async () => {
    const api = await connect();
    const finished = replay(api, { network: { shape: PAIR, engine: NetworkEngine.LOCAL } });
    const { network } = await api.networks.getNetwork({ network: (await finished).name });
    expect(network?.engine).toBe(NetworkEngine.EMULATED);
  });
});
