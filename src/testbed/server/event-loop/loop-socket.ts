// The local socket of one RunEventLoop stream, on which a round trip costs a fraction of one over gRPC.
//
// The socket belongs to the first connection that presents the key from the stream's `open` request. The server listens
// only until then, or until the client continues on the stream because it could not connect. On Linux, the address is
// abstract, so it has no file. Elsewhere, the file exists only while the server listens.

import { randomUUID, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { SOCKET_KEY_BYTES, splitFrames, toFrame } from '../../../../clients/typescript/src/loop-frames.js';
import { decodeRequest } from '../../../api/rpc-method.js';
import { invalidRequest, limitError } from '../../../core/protocol/errors.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import { RunEventLoopRequest, RunEventLoopResponse } from '../../../gen/peerster/v1alpha/network.js';
import type { OfferSocket } from './run-event-loop.js';

/** Maximum number of connections that have not presented a key. A client that is refused uses its stream. */
const MAX_CANDIDATES = 8;
const HALF_KEY_BYTES = SOCKET_KEY_BYTES / 2;

export const offerLoopSocket: OfferSocket = async (key, requests) => {
  if (key.length !== SOCKET_KEY_BYTES)
    throw invalidRequest(`invalid socket_key of ${key.length} bytes: must be empty or have ${SOCKET_KEY_BYTES} bytes`);
  if (process.platform === 'win32') return undefined; // Node.js has only named pipes there, which the other clients lack.
  // The temporary directory of macOS has so long a path that the address would exceed its limit of 104 bytes.
  const address = `${process.platform === 'linux' ? '\0' : '/tmp/'}peerster-loop-${randomUUID()}`;
  const candidates = new Set<Socket>();
  const writer = new BinaryWriter(); // A new writer would grow its buffer again for each response.
  let owner: Socket | undefined;

  const withdraw = (): void => {
    if (server.listening) server.close();
    for (const each of candidates) each.destroy();
  };
  const accept = (socket: Socket): void => {
    candidates.delete((owner = socket));
    withdraw();
    const read = splitFrames((bytes) => requests.add(decodeRequest(RunEventLoopRequest, bytes)), checkSize);
    socket.on('close', requests.end).on('data', (chunk: Buffer) => {
      try {
        read(chunk);
      } catch (error) {
        requests.fail(error);
        socket.destroy();
      }
    });
    socket.write(key.subarray(HALF_KEY_BYTES));
  };
  const server = createServer((socket) => {
    candidates.add(socket);
    socket.on('error', () => {}).on('close', () => candidates.delete(socket));
    socket.once('data', (proof: Buffer) => {
      if (proof.length === HALF_KEY_BYTES && timingSafeEqual(proof, key.subarray(0, HALF_KEY_BYTES))) accept(socket);
      else socket.destroy();
    });
  });
  server.maxConnections = MAX_CANDIDATES;
  try {
    await once(server.on('error', withdraw).listen(address), 'listening');
  } catch {
    return undefined; // A sandbox may forbid the socket.
  }
  return {
    address,
    respond(response) {
      if (owner === undefined) withdraw();
      // A client that sent requests without reading the responses would fill the memory.
      else if (owner.writableLength > LIMITS.requestBytes) throw invalidRequest('too many unread responses');
      else owner.write(toFrame(RunEventLoopResponse.encode(response, writer).finish()));
      return owner !== undefined;
    },
    close() {
      withdraw();
      owner?.destroy();
    },
  };
};

function checkSize(bytes: number): void {
  if (bytes <= LIMITS.requestBytes) return;
  throw limitError(
    'REQUEST_TOO_LARGE',
    'requestBytes',
    `the request exceeds the limit of ${LIMITS.requestBytes} bytes`,
  );
}
