// Runs the path of a message once, so that the code cache contains it. See docs/design/start-up.md.
//
// V8 compiles a function on its first call, and a code cache contains only compiled functions. A node saves its cache
// before it reports readiness, and it must not publish anything itself. Two temporary nodes therefore exchange messages
// first. They pass their datagrams in memory, store nothing, and share no state with the real node.
// They close their loopback ports before the real node opens its own. Only the first start is slower, because a node that
// has a cache or cannot write one skips the warm-up.
//
// The `new-cluster` benchmark measures the effect as part of its time to the first delivery.

import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { serveNode } from '../../api/serve-node.js';
import { SendMessageRequest, WatchRumorsRequest } from '../../gen/peerster/v1/node.js';
import { openUdpNode } from '../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../node/udp/udp-node.js';
import type { DatagramTransport, UdpSocket } from '../../node/udp/udp-socket.js';
import { timeoutSignal } from '../../system/system-clock.js';
import { VERSION } from '../../version.js';

const HOST = '127.0.0.1';
/** Time after which the node starts without completing the warm-up, in milliseconds. */
const TIMEOUT_MS = 5_000;
/** The first message of a node takes a different path from the later ones, and so does each type of payload. */
const REQUESTS: readonly SendMessageRequest[] = [
  SendMessageRequest.create({ text: 'warm-up' }),
  SendMessageRequest.create({ data: new Uint8Array(1) }),
];

/**
 * Publishes messages through the gRPC API of a temporary node, and waits until a watcher of a second node has received
 * them. No socket remains open afterward.
 *
 * @throws Error if the loopback interface is unusable, if the messages do not arrive in time, or if `stop` is aborted.
 */
export async function warmUp(stop: AbortSignal): Promise<void> {
  const signal = AbortSignal.any([stop, timeoutSignal(TIMEOUT_MS)]);
  const wrapSocket = createMemoryNetwork();
  const cleanups: (() => unknown)[] = [];
  const start = async (name: string, peers: readonly string[]): Promise<[UdpNode, ClientHttp2Session]> => {
    const node = await openUdpNode({ name, gossipAddress: `${HOST}:0`, peers, wrapSocket });
    cleanups.push(() => node.close());
    // Any local user can connect to this port, so the server must not give access to files.
    const filesDisabledReason = 'this temporary node does not share files';
    const server = await serveNode(node, {
      host: HOST,
      port: 0,
      insecure: false,
      version: VERSION,
      filesDisabledReason,
    });
    cleanups.push(() => server.close());
    // Ignore errors of the session, because each call on the session reports them too.
    const session = connect(`http://${server.address}`).on('error', () => {});
    cleanups.push(() => session.destroy());
    return [node, session];
  };
  try {
    const [receiver, receiverSession] = await start('receiver', []);
    const [, senderSession] = await start('sender', [receiver.info.gossipAddress]);
    const watch = call(receiverSession, 'WatchRumors', WatchRumorsRequest.encode(WatchRumorsRequest.create()).finish());
    await once(watch, 'data', { signal }); // The first response confirms the subscription.
    for (const request of REQUESTS) {
      const send = call(senderSession, 'SendMessage', SendMessageRequest.encode(request).finish());
      await Promise.all([once(watch, 'data', { signal }), once(send, 'close', { signal })]);
    }
  } finally {
    await Promise.all(cleanups.reverse().map((cleanUp) => cleanUp()));
  }
}

/** Starts a gRPC call of NodeService. A gRPC client would add its own code to the cache that every node loads. */
function call(session: ClientHttp2Session, method: string, request: Uint8Array): ClientHttp2Stream {
  const stream = session.request({
    ':method': 'POST',
    ':path': `/peerster.v1.NodeService/${method}`,
    'content-type': 'application/grpc',
  });
  const prefix = Buffer.alloc(5); // The compression flag and the length of the request.
  prefix.writeUInt32BE(request.length, 1);
  stream.end(Buffer.concat([prefix, request]));
  // `warmUp` sees an error while it waits for an event of the stream. This listener keeps a later error from crashing
  // the process.
  return stream.on('error', () => {}).resume();
}

/** Returns a socket wrapper that delivers datagrams directly to the other sockets that it has wrapped. */
function createMemoryNetwork(): (socket: UdpSocket) => DatagramTransport {
  const receivers = new Map<number, Parameters<DatagramTransport['receive']>[0]>();
  return ({ address: { port } }) => ({
    send: (bytes, to) => void setImmediate(() => receivers.get(to.port)?.(Buffer.from(bytes), HOST, port)),
    receive: (onDatagram) => void receivers.set(port, onDatagram),
  });
}
