// Calls every method of NodeService on nodes that cannot make progress, and checks that no handler outlasts the call's
// deadline or the request's own timeout. A client sees its deadline pass in any case, so the tests observe the handlers:
// a handler that is still waiting could change the node after the client has given up.

import { type DescMethod, fromJson, type JsonObject, toBinary } from '@bufbuild/protobuf';
import { Client, credentials, type ServiceError, status } from '@grpc/grpc-js';
import { describe, expect, onTestFinished, test } from 'vitest';
import { API_REGISTRY } from '../../../src/api/registry.js';
import type { CallObserver } from '../../../src/api/rpc-method.js';
import type { UdpNodeOptions } from '../../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../../src/node/udp/udp-node.js';
import { newDirectory } from '../../support/test-directory.js';
import { SILENT_PEER, STARTING, serve, stallDisk, UNKNOWN_METAHASH } from './nodes.js';

const DEADLINE_MS = 300;
/** Time after which a handler counts as hanging. Every condition that these tests create lasts longer. */
const HANG_MS = 4_000;

const METHODS = API_REGISTRY.getService('peerster.v1.NodeService')?.methods ?? [];
const FILE = { metahash: UNKNOWN_METAHASH };
const SENDS = [{}, { requestId: 'r' }, { minReplicas: 2 }, { minReplicas: 2, requestId: 'replicated' }];

/** The requests that make each method wait for as many things as possible. A method without fields needs no entry. */
function listRequests(revision: string): Record<string, readonly JsonObject[]> {
  const privateSends = [{ destination: 'bob' }, { destination: 'bob', requestId: 'private' }];
  return {
    SendMessage: [...SENDS, ...privateSends].map((options) => ({ text: 'x', ...options })),
    BatchSendMessages: SENDS.map((options) => ({ texts: ['x'], ...options })),
    GiveUpMessages: [{ destination: 'bob' }],
    ListMessages: [{ filter: { origin: 'bob' }, waitTimeout: '60s' }],
    WatchRumors: [{ reportCaughtUp: true }],
    AwaitRumors: ['ann', 'bob'].map((origin) => ({ versionVector: [{ origin, lastId: 1 }] })),
    WatchEvents: [{}],
    AddPeer: [{ address: '127.0.0.1:7' }],
    RemovePeer: [{ address: SILENT_PEER }],
    ListPeers: [{}],
    ListRoutes: [{}],
    ListMembers: [{ revision, waitTimeout: '60s' }],
    Join: [{ addresses: [SILENT_PEER] }],
    UpdateTags: [{ tags: { a: 'b' } }],
    ForceLeave: [{ name: 'bob' }],
    SearchFiles: [{ keywords: ['x'] }],
    CancelSearch: [{ searchId: 1 }],
    ShareFile: [{ name: 'an upload without an end' }],
    ListFiles: [{}],
    DownloadFile: [{ ...FILE, name: 'file', sources: ['bob'] }],
    ReadFile: [FILE],
    CancelDownload: [FILE],
    DeleteFile: [FILE],
    Shutdown: [{}, { brief: true }],
  };
}

interface Call {
  readonly method: DescMethod;
  readonly request: JsonObject;
  /** The position of `request` in the method's sample requests. */
  readonly index: number;
  /** The field that limits the wait. If it is undefined, the call has a deadline instead. */
  readonly timeoutField?: string;
}

interface Condition {
  readonly name: string;
  readonly options: () => Partial<UdpNodeOptions>;
  readonly prepare?: (nodes: readonly UdpNode[]) => void;
  /** The methods that wait beyond their deadline under this condition, as node.proto says. */
  readonly exempt: readonly string[];
}

const ISOLATED = { peers: [SILENT_PEER], settings: { idRecoveryTimeout: 0, drainTimeout: 60_000 } };
const publish = (node: UdpNode): void => void node.command((core) => core.publish('first'));

const CONDITIONS: readonly Condition[] = [
  { name: 'has only a silent peer', options: () => ISOLATED, exempt: [] },
  { name: 'is the only member of its cluster', options: () => ({ cluster: 'c' }), exempt: [] },
  { name: 'is starting', options: () => STARTING, exempt: [] },
  {
    name: 'is draining',
    options: () => ISOLATED,
    prepare: (nodes) => {
      nodes.forEach(publish);
      for (const node of nodes) void node.drain();
    },
    // The handover continues after the call has ended.
    exempt: ['Shutdown'],
  },
  {
    name: 'has a stalled disk',
    options: () => ({ ...ISOLATED, directories: { data: newDirectory() } }),
    prepare: (nodes) => {
      stallDisk();
      nodes.forEach(publish);
    },
    // Nothing interrupts the write of a change that the node has accepted.
    exempt: ['SendMessage', 'BatchSendMessages', 'GiveUpMessages', 'AddPeer', 'RemovePeer', 'Shutdown'],
  },
];

/** Starts a node. Returns a function that calls a method, and reports whether the handler has ended in time. */
async function startNode({ options }: Condition) {
  let onBegin = (): (() => void) => () => {};
  const calls: CallObserver = { add: () => {}, begin: () => onBegin() };
  const { node, client, server } = await serve(options(), { calls });
  const { revision } = await client.listMembers({}).catch(() => ({ revision: 'none' }));
  const raw = new Client(server.address, credentials.createInsecure());
  onTestFinished(() => raw.close());
  const endsInTime = ({ method, index, timeoutField }: Call): Promise<boolean> =>
    new Promise((resolve) => {
      let hasBegun = false;
      onBegin = () => {
        hasBegun = true;
        return () => resolve(true);
      };
      setTimeout(resolve, HANG_MS, false).unref();
      const timeout = timeoutField && { [timeoutField]: '0.02s' };
      const request = fromJson(method.input, { ...listRequests(revision)[method.name]?.[index], ...timeout });
      const asIs = (bytes: Buffer): Buffer => bytes;
      const deadline = timeoutField === undefined ? Date.now() + DEADLINE_MS : Number.POSITIVE_INFINITY;
      const call = raw.makeBidiStreamRequest(`/${method.parent.typeName}/${method.name}`, asIs, asIs, { deadline });
      // On a busy machine, the deadline can pass before the call reaches a handler.
      call.on('error', ({ code }: ServiceError) => hasBegun || resolve(code === status.DEADLINE_EXCEEDED)).resume();
      call.write(Buffer.from(toBinary(method.input, request)));
      if (method.methodKind !== 'client_streaming') call.end();
    });
  return { node, endsInTime };
}

/** Makes each call on its own node, and returns the calls whose handlers hang. */
async function findHanging(condition: Condition, calls: readonly Call[]): Promise<unknown[]> {
  const started = await Promise.all(calls.map(async (call) => ({ call, ...(await startNode(condition)) })));
  condition.prepare?.(started.map(({ node }) => node));
  const results = await Promise.all(started.map(({ call, endsInTime }) => endsInTime(call)));
  return calls.filter((_, at) => !results[at]).map(({ method, request }) => [method.name, request]);
}

test('every method whose request has fields has a sample request', () => {
  const names = METHODS.filter(({ input }) => input.fields.length > 0).map(({ name }) => name);
  expect(new Set(Object.keys(listRequests('')))).toEqual(new Set(names));
});

describe.each(CONDITIONS)('on a node that $name', (condition) => {
  const calls = METHODS.filter(({ name }) => !condition.exempt.includes(name)).flatMap((method) =>
    (listRequests('')[method.name] ?? [{}]).map((request, index) => ({ method, request, index })),
  );

  test('every handler ends at the deadline of its call', { tags: ['slow'] }, async () => {
    expect(await findHanging(condition, calls)).toEqual([]);
  });

  test('every handler ends at the timeout of its request', { tags: ['slow'] }, async () => {
    const withTimeouts = calls.flatMap((call) =>
      call.method.input.fields
        .filter(({ name }) => name.endsWith('timeout'))
        .map(({ jsonName }) => ({ ...call, timeoutField: jsonName })),
    );
    expect(await findHanging(condition, withTimeouts)).toEqual([]);
  });
});
