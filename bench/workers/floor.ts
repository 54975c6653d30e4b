// The floor: one server of a minimal Node.js cluster with Peerster's shape. It shows how much of Peerster's cost comes
// from Node.js, grpc-js and encrypted datagrams. bench/comparison/floor.go starts five of these servers.
//
//   node floor.js API_ADDRESS UDP_PORT [FOLLOWER_UDP_PORT…]
//
// The publisher's server appends length-prefixed messages to one buffer, and copies that buffer to its followers in
// AES-GCM datagrams with a fixed window. Every server streams the messages to its watchers. There is no validation,
// membership or retransmission, so a lost or reordered datagram fails the run.

import { createCipheriv, createDecipheriv, createSecretKey } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { type handleUnaryCall, Server, ServerCredentials, type ServerWritableStream } from '@grpc/grpc-js';
import {
  BatchSendMessagesRequest,
  MessageKind,
  type NodeMessage,
  WatchRumorsResponse,
} from '../../src/gen/peerster/v1/node.js';

const HOST = '127.0.0.1';
const KEY = createSecretKey(Buffer.alloc(32, 1));
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const LENGTH_BYTES = 4;
/** Approximate size of Peerster's largest bundles. */
const MAX_DATAGRAM_BYTES = 8_900;
/** A full window fits in the largest receive buffer that Linux grants by default. */
const WINDOW_BYTES = 160 * 1024;
const MAX_MESSAGES_PER_RESPONSE = 1_024;
const RESUME_TOKEN = '0123456789abcdefg';
const EMPTY = Buffer.alloc(0);

interface Watcher {
  readonly call: ServerWritableStream<Buffer, Uint8Array>;
  /** Position of the next message in `log`. */
  position: number;
  lastId: number;
}

const [apiAddress = '', udpPort, ...followerPorts] = process.argv.slice(2);
/** The positions in `log` up to which each follower has been sent data and has acknowledged it, by UDP port. */
const followers = new Map(followerPorts.map((port) => [Number(port), { sent: 0, acknowledged: 0 }]));
const watchers: Watcher[] = [];
const writer = new BinaryWriter();
const log = Buffer.alloc(2 ** 28); // Untouched pages take no memory.
let logEnd = 0;
let acknowledgedEnd = 0;
let datagramCount = 0;
let scheduledFlush: NodeJS.Immediate | undefined;

const publish: handleUnaryCall<BatchSendMessagesRequest, Uint8Array> = ({ request }, respond) => {
  for (const data of request.data) {
    logEnd = log.writeUInt32BE(data.length, logEnd);
    log.set(data, logEnd);
    logEnd += data.length;
  }
  scheduledFlush ??= setImmediate(flush);
  respond(null, EMPTY);
};

function watch(call: Watcher['call']): void {
  const watcher = { call, position: logEnd, lastId: 0 };
  watchers.push(watcher);
  call.on('drain', () => deliver(watcher));
  call.write(EMPTY); // The first response confirms the subscription.
}

function send(plaintext: Buffer, port: number): void {
  const nonce = Buffer.allocUnsafe(NONCE_BYTES).fill(0);
  nonce.writeUInt16BE(Number(udpPort), nonce.writeUInt32BE(datagramCount++));
  const cipher = createCipheriv('aes-256-gcm', KEY, nonce);
  const ciphertext = cipher.update(plaintext);
  cipher.final();
  socket.send([nonce, ciphertext, cipher.getAuthTag()], port, HOST);
}

/** Handles an acknowledgment from a follower, or the next part of the log from the publisher's server. */
function receive(datagram: Buffer, { port }: { readonly port: number }): void {
  const decipher = createDecipheriv('aes-256-gcm', KEY, datagram.subarray(0, NONCE_BYTES));
  decipher.setAuthTag(datagram.subarray(-TAG_BYTES));
  const plaintext = decipher.update(datagram.subarray(NONCE_BYTES, -TAG_BYTES));
  decipher.final();
  const follower = followers.get(port);
  if (follower === undefined) append(plaintext, port);
  else follower.acknowledged = plaintext.readUInt32BE();
  scheduledFlush ??= setImmediate(flush);
}

function append(bytes: Buffer, senderPort: number): void {
  logEnd += bytes.copy(log, logEnd);
  if (logEnd - acknowledgedEnd < WINDOW_BYTES / 2) return;
  acknowledgedEnd = logEnd;
  const acknowledgment = Buffer.allocUnsafe(LENGTH_BYTES);
  acknowledgment.writeUInt32BE(logEnd);
  send(acknowledgment, senderPort);
}

function flush(): void {
  scheduledFlush = undefined;
  for (const [port, follower] of followers) {
    while (follower.sent < logEnd && follower.sent - follower.acknowledged < WINDOW_BYTES) {
      const end = Math.min(logEnd, follower.sent + MAX_DATAGRAM_BYTES);
      send(log.subarray(follower.sent, end), port);
      follower.sent = end;
    }
  }
  for (const watcher of watchers) deliver(watcher);
}

function deliver(watcher: Watcher): void {
  while (!watcher.call.writableNeedDrain) {
    const messages = readMessages(watcher);
    if (messages.length === 0) return;
    const response: WatchRumorsResponse = { event: { $case: 'batch', value: { messages } }, resumeToken: RESUME_TOKEN };
    watcher.call.write(WatchRumorsResponse.encode(response, writer).finish());
  }
}

/** Returns a watcher's next complete messages, with metadata of the size that Peerster sends. */
function readMessages(watcher: Watcher): NodeMessage[] {
  const messages: NodeMessage[] = [];
  const acceptTime = { seconds: 1_800_000_000n, nanos: 123_456_789 };
  while (messages.length < MAX_MESSAGES_PER_RESPONSE) {
    const start = watcher.position + LENGTH_BYTES;
    const end = start + log.readUInt32BE(watcher.position);
    if (end > logEnd) break;
    watcher.position = end;
    const id = ++watcher.lastId;
    messages.push({
      kind: MessageKind.MESSAGE_KIND_RUMOR,
      origin: 'n0',
      epoch: '0123456789abcdef',
      id,
      text: '',
      data: log.subarray(start, end),
      topic: '',
      gap: undefined,
      receivedFrom: '127.0.0.1:20000',
      acceptTime,
      offset: BigInt(id),
      destination: '',
      resumeToken: RESUME_TOKEN,
      node: '',
      bestEffort: false,
    });
  }
  return messages;
}

function serveApi(): void {
  const toBuffer = (bytes: Uint8Array) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const decode = (bytes: Buffer) => BatchSendMessagesRequest.decode(bytes);
  const server = new Server();
  server.register('/peerster.v1.NodeService/BatchSendMessages', publish, toBuffer, decode, 'unary');
  server.register('/peerster.v1.NodeService/WatchRumors', watch, toBuffer, toBuffer, 'serverStream');
  server.bindAsync(apiAddress, ServerCredentials.createInsecure(), (error) => {
    if (error !== null) throw error;
  });
}

// The default `lookup` would defer every datagram to the next tick.
const socket = createSocket({ type: 'udp4', recvBufferSize: 2 ** 22, lookup: (host, _, done) => done(null, host, 4) });
socket.on('message', receive).bind(Number(udpPort), HOST, serveApi);
