// The floor: one server of a minimal Node.js cluster with Peerster's shape. It shows how much of Peerster's cost comes
// from Node.js, grpc-js and encrypted datagrams. bench/comparison/floor.go starts five of these servers.
//
//   node floor.cjs [--encrypt] [--replica] API_ADDRESS UDP_PORT [FOLLOWER_UDP_PORT…]
//
// The publisher's server appends length-prefixed messages to one buffer, and copies that buffer to its followers in
// datagrams with a fixed window. --encrypt selects AES-GCM. A follower with --replica acknowledges all data at once, so
// that a call with `min_replicas` can return. Every server streams the messages to its watchers. There is no validation,
// membership or retransmission, so a lost or reordered datagram fails the run.

import { createCipheriv, createDecipheriv, createSecretKey } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { parseArgs } from 'node:util';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { type handleUnaryCall, Server, ServerCredentials, type ServerWritableStream } from '@grpc/grpc-js';
import {
  BatchSendMessagesRequest,
  MessageKind,
  type NodeMessage,
  SendMessageRequest,
  WatchRumorsResponse,
} from '../../src/gen/peerster/v1/node.js';

const HOST = '127.0.0.1';
const KEY = createSecretKey(Buffer.alloc(32, 1));
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const LENGTH_BYTES = 4;
/** Size of Peerster's largest bundles on loopback. */
const MAX_DATAGRAM_BYTES = 65_000;
/** A full window and one more datagram fit in the largest receive buffer that Linux grants by default. */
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

const { values: flags, positionals } = parseArgs({
  options: { encrypt: { type: 'boolean' }, replica: { type: 'boolean' } },
  allowPositionals: true,
});
const [apiAddress = '', udpPort, ...followerPorts] = positionals;
/** The positions in `log` up to which each follower has been sent data and has acknowledged it, by UDP port. */
const followers = new Map(followerPorts.map((port) => [Number(port), { sent: 0, acknowledged: 0 }]));
const watchers: Watcher[] = [];
/** The calls that wait for followers, oldest first. `end` is the position in `log` after the call's last message. */
const waitingCalls: { readonly end: number; readonly minReplicas: number; respond(): void }[] = [];
const writer = new BinaryWriter();
const log = Buffer.alloc(2 ** 28); // Untouched pages take no memory.
let logEnd = 0;
let acknowledgedEnd = 0;
let publisherPort = 0;
let datagramCount = 0;
let scheduledFlush: NodeJS.Immediate | undefined;

const sendMessage: handleUnaryCall<SendMessageRequest, Uint8Array> = ({ request }, respond) =>
  publish([request.data ?? EMPTY], request.minReplicas, () => respond(null, EMPTY));

const sendBatch: handleUnaryCall<BatchSendMessagesRequest, Uint8Array> = ({ request }, respond) =>
  publish(request.data, request.minReplicas, () => respond(null, EMPTY));

function publish(payloads: readonly Uint8Array[], minReplicas: number, respond: () => void): void {
  for (const data of payloads) {
    logEnd = log.writeUInt32BE(data.length, logEnd);
    log.set(data, logEnd);
    logEnd += data.length;
  }
  scheduledFlush ??= setImmediate(flush);
  if (minReplicas > 1) waitingCalls.push({ end: logEnd, minReplicas, respond });
  else respond();
}

/** Returns the number of servers that have the log up to `end`, including this server. */
function countReplicas(end: number): number {
  return 1 + [...followers.values()].filter(({ acknowledged }) => acknowledged >= end).length;
}

function watch(call: Watcher['call']): void {
  const watcher = { call, position: logEnd, lastId: 0 };
  watchers.push(watcher);
  call.on('drain', () => deliver(watcher));
  call.write(EMPTY); // The first response confirms the subscription.
}

function send(plaintext: Buffer, port: number): void {
  socket.send(flags.encrypt ? encrypt(plaintext) : plaintext, port, HOST);
}

function encrypt(plaintext: Buffer): Buffer[] {
  const nonce = Buffer.allocUnsafe(NONCE_BYTES).fill(0);
  nonce.writeUInt16BE(Number(udpPort), nonce.writeUInt32BE(datagramCount++));
  const cipher = createCipheriv('aes-256-gcm', KEY, nonce);
  const ciphertext = cipher.update(plaintext);
  cipher.final();
  return [nonce, ciphertext, cipher.getAuthTag()];
}

function decrypt(datagram: Buffer): Buffer {
  const decipher = createDecipheriv('aes-256-gcm', KEY, datagram.subarray(0, NONCE_BYTES));
  decipher.setAuthTag(datagram.subarray(-TAG_BYTES));
  const plaintext = decipher.update(datagram.subarray(NONCE_BYTES, -TAG_BYTES));
  decipher.final();
  return plaintext;
}

/** Handles an acknowledgment from a follower, or the next part of the log from the publisher's server. */
function receive(datagram: Buffer, { port }: { readonly port: number }): void {
  const plaintext = flags.encrypt ? decrypt(datagram) : datagram;
  const follower = followers.get(port);
  if (follower === undefined) append(plaintext, port);
  else follower.acknowledged = plaintext.readUInt32BE();
  scheduledFlush ??= setImmediate(flush);
}

function append(bytes: Buffer, senderPort: number): void {
  logEnd += bytes.copy(log, logEnd);
  publisherPort = senderPort;
  if (logEnd - acknowledgedEnd >= WINDOW_BYTES / 2) acknowledge();
}

function acknowledge(): void {
  acknowledgedEnd = logEnd;
  const acknowledgment = Buffer.allocUnsafe(LENGTH_BYTES);
  acknowledgment.writeUInt32BE(logEnd);
  send(acknowledgment, publisherPort);
}

function flush(): void {
  scheduledFlush = undefined;
  if (flags.replica && acknowledgedEnd < logEnd) acknowledge();
  while (waitingCalls[0] && countReplicas(waitingCalls[0].end) >= waitingCalls[0].minReplicas)
    waitingCalls.shift()?.respond();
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
  const decodeMessage = (bytes: Buffer) => SendMessageRequest.decode(bytes);
  const decodeBatch = (bytes: Buffer) => BatchSendMessagesRequest.decode(bytes);
  const server = new Server();
  server.register('/peerster.v1.NodeService/SendMessage', sendMessage, toBuffer, decodeMessage, 'unary');
  server.register('/peerster.v1.NodeService/BatchSendMessages', sendBatch, toBuffer, decodeBatch, 'unary');
  server.register('/peerster.v1.NodeService/WatchRumors', watch, toBuffer, toBuffer, 'serverStream');
  server.bindAsync(apiAddress, ServerCredentials.createInsecure(), (error) => {
    if (error !== null) throw error;
  });
}

// The default `lookup` would defer every datagram to the next tick.
const socket = createSocket({ type: 'udp4', recvBufferSize: 2 ** 22, lookup: (host, _, done) => done(null, host, 4) });
socket.on('message', receive).bind(Number(udpPort), HOST, serveApi);
