// Tests `WorkerTransport` and the worker's call dispatcher, connected by a MessageChannel within one thread.

import { type Client, Code, ConnectError, createClient } from '@connectrpc/connect';
import { afterEach, describe, expect, test } from 'vitest';
import type { RpcMethod } from '../../src/api/rpc-method.js';
import { ReadFileResponse } from '../../src/gen/peerster/v1/node.js';
import { NodeService } from '../../src/gen/web/peerster/v1/node_pb.js';
import { NetworkEngine } from '../../src/gen/web/peerster/v1alpha/network_pb.js';
import { Api } from '../../src/web/api/api.js';
import { serveCalls, startEmulator } from '../../src/web/playground/worker/emulator.js';
import { WorkerTransport } from '../../src/web/playground/worker-transport.js';

const ports: MessagePort[] = [];
afterEach(() => ports.splice(0).forEach((port) => port.close()));

/** Returns a transport that is connected to `serve`, which stands in for the worker. */
function connect(serve: (port: MessagePort) => void, workerFailed = new AbortController().signal): WorkerTransport {
  const { port1, port2 } = new MessageChannel();
  ports.push(port1, port2);
  serve(port2);
  port2.start();
  return new WorkerTransport(port1, workerFailed);
}

function openApi(): Api {
  return new Api(connect(startEmulator), undefined);
}

const FOUR_NODES = { name: 'four', shape: { case: 'topology' as const, value: { name: 'ring', nodes: 4 } } };

describe('emulator API over WorkerTransport', () => {
  test('WorkerTransport supports creating and listing networks and calling their nodes', async () => {
    const api = openApi();
    await api.networks.createNetwork(FOUR_NODES);
    expect((await api.networks.listNetworks({})).networks.map(({ name, nodeCount }) => [name, nodeCount])).toEqual([
      ['four', 4],
    ]);
    await api.node({ network: 'four', node: 'n2' }).sendMessage({ text: 'hello' });
    await api.networks.awaitConverged({ network: 'four' });
    const { messages } = await api.node({ network: 'four', node: 'n4' }).listMessages({});
    expect(messages.map(({ origin, text }) => [origin, text])).toEqual([['n2', 'hello']]);
  });

  test('WorkerTransport preserves the code, message and details of an error', async () => {
    const error = await openApi()
      .networks.getNetwork({ network: 'nowhere' })
      .catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(ConnectError);
    const { code, rawMessage, details } = error as ConnectError;
    expect([code, rawMessage]).toEqual([Code.NotFound, 'no network exists yet; create one with CreateNetwork']);
    expect(details).toMatchObject([{ type: 'google.rpc.ErrorInfo' }]);
    expect(new TextDecoder().decode((details[0] as { readonly value: Uint8Array }).value)).toContain('UNKNOWN_NETWORK');
  });

  test('the in-browser emulator rejects an engine that needs sockets and suggests alternatives', async () => {
    await expect(openApi().networks.createNetwork({ ...FOUR_NODES, engine: NetworkEngine.LOCAL })).rejects.toThrow(
      'the "local" engine requires a server; use the "emulated" engine or run "peerster network serve"',
    );
  });

  test('a file uploaded to one emulated node can be downloaded from another', async () => {
    const api = openApi();
    await api.networks.createNetwork(FOUR_NODES);
    const [first, third] = ['n1', 'n3'].map((node) => api.node({ network: 'four', node })) as [
      Client<typeof NodeService>,
      Client<typeof NodeService>,
    ];
    async function* pieces() {
      yield { content: { case: 'name' as const, value: 'poem.txt' } };
      for (const text of ['Tell all the truth ', 'but tell it slant'])
        yield { content: { case: 'data' as const, value: new TextEncoder().encode(text) } };
    }
    const { file } = await first.shareFile(pieces());
    for await (const { event } of third.downloadFile({
      metahash: file?.metahash ?? '',
      name: 'poem.txt',
      sources: ['n1'],
    }))
      void event;
    let text = '';
    for await (const { data } of third.readFile({ metahash: file?.metahash ?? '' }))
      text += new TextDecoder().decode(data);
    expect(text).toBe('Tell all the truth but tell it slant');
  });
});

test('a file is not shared if its upload is canceled', async () => {
  const api = openApi();
  await api.networks.createNetwork(FOUR_NODES);
  const node = api.node({ network: 'four', node: 'n1' });
  const canceling = new AbortController();
  async function* pieces() {
    yield { content: { case: 'name' as const, value: 'half.txt' } };
    yield { content: { case: 'data' as const, value: new Uint8Array(10) } };
    canceling.abort();
  }
  await expect(node.shareFile(pieces(), { signal: canceling.signal })).rejects.toMatchObject({ code: Code.Canceled });
  expect((await node.listFiles({})).files).toEqual([]);
});

/** Returns a stub for a NodeService method. */
function method(name: string, more: Partial<RpcMethod>): RpcMethod {
  const call = () => {
    throw new Error('not called');
  };
  return { path: `/peerster.v1.NodeService/${name}`, requestStream: false, responseStream: false, call, ...more };
}

function clientOf(served: RpcMethod): Client<typeof NodeService> {
  const transport = connect((port) => serveCalls(port, new Map([[served.path, served]])));
  return createClient(NodeService, transport);
}

describe('streams over WorkerTransport', () => {
  test('a slow reader applies backpressure to the response stream', async () => {
    let produced = 0;
    const read = method('ReadFile', {
      responseStream: true,
      call: async function* () {
        for (; produced < 100; produced++) yield ReadFileResponse.encode({ data: Uint8Array.of(produced) }).finish();
      },
    });
    const client = clientOf(read);
    for await (const { data } of client.readFile({})) expect(produced).toBeLessThanOrEqual((data[0] as number) + 1);
    expect(produced).toBe(100);
  });

  test("canceling a call over WorkerTransport aborts the server-side handler and runs the handler's cleanup code", async () => {
    const ended: boolean[] = [];
    const read = method('ReadFile', {
      responseStream: true,
      call: async function* (_, { signal }) {
        try {
          for (;;) yield new Uint8Array();
        } finally {
          ended.push(signal.aborted);
        }
      },
    });
    const client = clientOf(read);
    const canceling = new AbortController();
    const reading = (async () => {
      for await (const { data } of client.readFile({}, { signal: canceling.signal }))
        if (data.length === 0) canceling.abort();
    })();
    await expect(reading).rejects.toMatchObject({ code: Code.Canceled });
    await expect.poll(() => ended).toEqual([true]);
  });

  test('an error in the request stream is propagated to the caller', async () => {
    const share = method('ShareFile', {
      requestStream: true,
      call: async function* (requests) {
        for await (const request of requests as AsyncIterable<Uint8Array>) void request;
        yield new Uint8Array();
      },
    });
    const client = clientOf(share);
    async function* unreadable() {
      yield { content: { case: 'name' as const, value: 'gone.txt' } };
      throw new Error('the file is gone');
    }
    await expect(client.shareFile(unreadable())).rejects.toThrow('the file is gone');
  });

  test('a call that times out fails with DEADLINE_EXCEEDED and aborts the handler', async () => {
    let signal: AbortSignal | undefined;
    const never = method('GetVersionVector', {
      call: async function* (_, call) {
        signal = call.signal;
        yield await new Promise<never>(() => {});
      },
    });
    const client = clientOf(never);
    await expect(client.getVersionVector({}, { timeoutMs: 50 })).rejects.toMatchObject({ code: Code.DeadlineExceeded });
    await expect.poll(() => signal?.aborted).toBe(true);
  });

  test('a worker failure rejects pending calls and all later calls', async () => {
    const workerFailed = new AbortController();
    const client = createClient(
      NodeService,
      connect(() => {}, workerFailed.signal),
    );
    const [waiting, reason] = [
      client.getVersionVector({}),
      new ConnectError('the emulator has stopped', Code.Internal),
    ];
    workerFailed.abort(reason);
    await expect(waiting).rejects.toBe(reason);
    await expect(client.getVersionVector({})).rejects.toBe(reason);
  });
});
