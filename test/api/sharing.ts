import { once } from 'node:events';
import { connect } from 'node:http2';
import { ShareFileRequest } from '../../src/gen/peerster/v1/node.js';

/** Yields the ShareFile request for a file in the shared directory. */
export async function* sharePathRequests(path: string) {
  yield { content: { $case: 'path', value: path } } as const;
}

/** Yields the ShareFile requests that upload a file in the given pieces. */
export async function* uploadRequests(name: string, ...pieces: readonly Uint8Array[]) {
  yield { content: { $case: 'name', value: name } } as const;
  for (const piece of pieces) yield { content: { $case: 'data', value: piece } } as const;
}

/**
 * Starts an upload and then drops the connection. This uses raw HTTP/2 because a gRPC client would end the call
 * cleanly. `metadata` is sent with the call.
 */
export async function shareAndDisconnect(
  address: string,
  name: string,
  bytes: Uint8Array,
  metadata: Readonly<Record<string, string>> = {},
) {
  const session = connect(`http://${address}`);
  const headers = {
    ':method': 'POST',
    ':path': '/peerster.v1.NodeService/ShareFile',
    'content-type': 'application/grpc',
    ...metadata,
  };
  const call = session.request(headers);
  call.on('error', () => {}).resume();
  for await (const request of uploadRequests(name, bytes)) {
    const frame = toGrpcFrame(ShareFileRequest.encode(ShareFileRequest.create(request)).finish());
    await new Promise((resolve) => call.write(frame, resolve));
  }
  session.destroy();
  await once(call, 'close');
}

/** Adds the five-byte gRPC length prefix to an encoded message. */
function toGrpcFrame(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(5 + message.length);
  new DataView(frame.buffer).setUint32(1, message.length);
  frame.set(message, 5);
  return frame;
}
