// A fuzzer for the TCP ports of a server. It sends HTTP/2 frames and pipelined HTTP/1.1 requests that are valid except
// for an occasional header, frame or byte, and ends its connections at arbitrary points.
//
// The seed determines the bytes of each connection and how they are split into writes. It does not determine the timing,
// so a race in the server may take several runs to reproduce. All byte strings in this file are Latin-1 strings.

import { connect, type Socket } from 'node:net';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { isPublic } from '../../../src/api/access/method-scopes.js';
import { API_REGISTRY } from '../../../src/api/registry.js';
import type { Random } from '../../../src/core/protocol/random.js';
import { mutate } from '../../wire/support/mutate.js';

export interface FuzzTarget {
  readonly grpcPort: number;
  /** The port of the HTTP gateway, if the server has one. */
  readonly webPort?: number | undefined;
  readonly metricsPort?: number | undefined;
  readonly token: string;
  /** The identities with which clients connect. Empty if the server does not use TLS. */
  readonly tlsContexts: readonly SecureContext[];
}

type Header = readonly [name: string, value: string];

/** The paths of all methods except Shutdown, which is meant to end the process. */
const METHOD_PATHS = [...API_REGISTRY]
  .flatMap((type) => (type.kind === 'service' ? type.methods.map(({ name }) => `/${type.typeName}/${name}`) : []))
  .filter((path) => !path.endsWith('/Shutdown'));
/** The groups are equally likely, which favors the methods that need no credentials and the streaming methods. */
const PATH_GROUPS = [
  METHOD_PATHS,
  METHOD_PATHS.filter(isPublic),
  METHOD_PATHS.filter((path) => /Watch|ShareFile|Reflection|EventLoop/.test(path)),
  ['/', '/?token=%', '/playground.html', '/files/a', '/files/%', '/files/a/b?node=%ff', '//', '*', '/\xff', 'http://['],
];
const METRICS_PATHS = ['/metrics', '/livez', '/readyz', '/'];
const HTTP_METHODS = ['GET', 'GET', 'PUT', 'HEAD', 'OPTIONS', 'CONNECT'];
const CONTENT_TYPES = ['json', 'proto', 'connect+json', 'connect+proto', 'grpc-web', 'grpc-web-text', 'grpc', 'x'];

/** Optional headers and their plausible values. */
const HEADERS = Object.entries({
  'accept-encoding': ['gzip'],
  authorization: ['Bearer wrong'],
  'connect-content-encoding': ['gzip'],
  'connect-timeout-ms': ['0', '1', '9999999999'],
  connection: ['close', 'upgrade'],
  'content-encoding': ['gzip', 'br'],
  'content-length': ['0', '1', '99999999'],
  expect: ['100-continue'],
  'grpc-encoding': ['gzip', 'deflate'],
  'grpc-timeout': ['0n', '1m', '99999999H'],
  host: ['example.org', '['],
  origin: ['null', 'http://localhost'],
  'peerster-network': ['net1'],
  'peerster-node': ['n1', '*'],
  'peerster-scope': ['read', 'admin'],
  upgrade: ['h2c', 'websocket'],
  'x!': ['x'],
  'x-bin': ['=', 'a,b'],
});
const ODD_VALUES = ['', '-1', '%', '\xff', 'a\tb', '__proto__', 'x'.repeat(9_000)];
const BOUNDARY_VALUES = [0, 0, 1, 8, 100, 2 ** 14, 2 ** 31 - 1, 2 ** 32 - 1];
const GZIP_BOMB = gzipSync(Buffer.alloc(1_000_000)).toString('latin1');
const ODD_MESSAGES = ['\n\x01x', '{"text":"x"}', '{', '\xff', 'x'.repeat(16_000), GZIP_BOMB];

/** The connection preface, frame types and flags of HTTP/2 (RFC 9113). */
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, windowUpdate: 8, continuation: 9 };
const FLAG = { endStream: 1, ack: 1, endHeaders: 4 };

/** Delays after a write, in milliseconds. They vary how far the server gets before the next write or the close. */
const DELAYS_MS = [0, 0, 1, 5, 30, 150];

const CONCURRENT_CONNECTIONS = 48;

/** Runs `count` fuzzed connections against a server, and then closes those that are still open. */
export async function fuzzConnections(target: FuzzTarget, count: number, random: Random): Promise<void> {
  const connections = Array.from(
    { length: count },
    (_, index) => new FuzzedConnection(random.fork(String(index)), target),
  );
  const queue = connections.values();
  await Promise.all(
    Array.from({ length: CONCURRENT_CONNECTIONS }, async () => {
      for (const connection of queue) await connection.run();
    }),
  );
  // The last connection may have ended inside OpenSSL's handshake callback. If its TCP socket was reset, destroying its
  // TLS socket there would free memory that OpenSSL still uses, and crash this process.
  await setImmediate();
  for (const connection of connections) connection.close();
}

/** Generates and runs one connection. */
class FuzzedConnection {
  private socket: Socket | undefined;

  constructor(
    private readonly random: Random,
    private readonly target: FuzzTarget,
  ) {}

  /** Resolves after the last write. Some connections then stay open until `close` is called. */
  async run(): Promise<void> {
    const { random, target } = this;
    const isMetrics = target.metricsPort !== undefined && random.chance(0.1);
    const isWeb = !isMetrics && target.webPort !== undefined && random.chance(0.5);
    const isHttp2 = random.chance(isMetrics || isWeb ? 0.05 : 0.95);
    const writes = this.split(isHttp2 ? this.http2Frames() : this.http1Requests(isMetrics));
    const port = isMetrics ? target.metricsPort : isWeb ? target.webPort : target.grpcPort;
    const tcp = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => {});
    await waitFor(tcp, 'connect');
    const isSecure = !isMetrics && target.tlsContexts.length > 0 && random.chance(0.7);
    const socket = isSecure && !tcp.destroyed ? await this.startTls(tcp, isHttp2) : tcp;
    this.socket = socket;
    if (random.chance(0.8)) socket.resume();
    for (const bytes of writes) {
      socket.write(bytes, 'latin1');
      const delayMs = this.pick(DELAYS_MS);
      if (delayMs > 0) await sleep(delayMs);
    }
    if (tcp.destroyed || tcp.writableEnded || socket.writableEnded) return;
    this.pick([() => socket.end(), () => socket.destroy(), () => tcp.resetAndDestroy(), () => {}])();
  }

  close(): void {
    this.socket?.destroy();
  }

  /** Starts a TLS handshake, and usually waits for its end. */
  private async startTls(tcp: Socket, isHttp2: boolean): Promise<Socket> {
    const socket = connectTls({
      socket: tcp,
      secureContext: this.pick(this.target.tlsContexts),
      rejectUnauthorized: false,
      ALPNProtocols: this.usually([isHttp2 ? 'h2' : 'http/1.1'], [[], ['x'], ['h2', 'http/1.1']]),
    }).on('error', () => {});
    if (this.random.chance(0.9)) await waitFor(socket, 'secureConnect');
    return socket;
  }

  /** Groups frames or requests into writes. Some parts are corrupted or cut in two, and the last write may be lost. */
  private split(parts: readonly string[]): string[] {
    const { random } = this;
    const cutProbability = this.pick([0, 1, 3]) / parts.length;
    const writes = [''];
    for (const part of parts) {
      const isCorrupted = random.chance(0.15 / parts.length);
      const bytes = isCorrupted ? Buffer.from(mutate(Buffer.from(part, 'latin1'), random)).toString('latin1') : part;
      const cut = this.pick([bytes.length, random.below(bytes.length + 1)]);
      const pending = writes.pop() as string;
      if (random.chance(cutProbability)) writes.push(pending + bytes.slice(0, cut), bytes.slice(cut));
      else writes.push(pending + bytes);
    }
    return random.chance(0.1) ? writes.slice(0, -1) : writes;
  }

  private http1Requests(isMetrics: boolean): string[] {
    const requests = Array.from({ length: this.callCount() }, () => {
      const path = this.pick(isMetrics ? METRICS_PATHS : this.pick(PATH_GROUPS));
      const method = METHOD_PATHS.includes(path) ? this.usually('POST', HTTP_METHODS) : this.pick(HTTP_METHODS);
      const type = this.pick(CONTENT_TYPES);
      const message = this.usually(type.endsWith('json') ? '{}' : '', ODD_MESSAGES);
      const body = /connect|grpc/.test(type) ? this.withPrefix(message) : message;
      const [length, encoded] = this.random.chance(0.2)
        ? ['transfer-encoding: chunked', `${body && `${body.length.toString(16)}\r\n${body}\r\n`}0\r\n\r\n`]
        : [`content-length: ${body.length}`, body];
      const headers = [...new Map([['host', 'localhost'], ...this.headers(type)])].map((each) => each.join(': '));
      return [`${method} ${path} HTTP/${this.usually('1.1', ['1.0'])}`, ...headers, length, '', encoded].join('\r\n');
    });
    return this.random.chance(0.3) ? [...requests, this.pick(['\0', PREFACE, 'GET /'])] : requests;
  }

  private http2Frames(): string[] {
    const { random } = this;
    const frames = [PREFACE, frame(FRAME.settings, 0, 0, this.usually('', [this.setting()]))];
    if (random.chance(0.5)) frames.push(frame(FRAME.settings, FLAG.ack, 0));
    const count = this.callCount();
    const otherFrameProbability = this.pick([0.5 / count, 0.5]);
    for (let stream = 1; stream < 2 * count; stream += 2) {
      frames.push(...this.http2Call(stream));
      const anyStream = this.pick([stream, 1 + 2 * random.below((stream + 1) / 2)]);
      if (random.chance(0.3)) frames.push(frame(FRAME.reset, 0, anyStream, this.errorCode()));
      while (random.chance(otherFrameProbability)) frames.push(this.otherFrame(anyStream));
    }
    return frames;
  }

  private http2Call(stream: number): string[] {
    const block = encodeHeaders([
      [':method', this.usually('POST', HTTP_METHODS)],
      [':scheme', 'http'],
      [':authority', 'localhost'],
      [':path', this.pick(this.pick(PATH_GROUPS))],
      ...this.headers(this.usually('grpc', CONTENT_TYPES)),
    ]);
    const messages = this.pick([0, 1, 1, 1, 3]);
    const endAfter = (sent: number): number => (sent === messages && this.random.chance(0.7) ? FLAG.endStream : 0);
    const frames = this.random.chance(0.1)
      ? [frame(FRAME.headers, endAfter(0), stream), frame(FRAME.continuation, FLAG.endHeaders, stream, block)]
      : [frame(FRAME.headers, endAfter(0) | FLAG.endHeaders, stream, block)];
    for (let sent = 1; sent <= messages; sent++)
      frames.push(frame(FRAME.data, endAfter(sent), stream, this.withPrefix(this.usually('', ODD_MESSAGES))));
    return frames;
  }

  private otherFrame(stream: number): string {
    const { random } = this;
    const streamOrSession = this.pick([0, stream]);
    return this.pick([
      frame(FRAME.goAway, 0, 0, uint(0, 4) + this.errorCode()),
      frame(FRAME.settings, 0, 0, this.setting()),
      frame(FRAME.ping, this.usually(0, [FLAG.ack]), 0, '12345678'),
      frame(FRAME.windowUpdate, 0, streamOrSession, uint(this.pick(BOUNDARY_VALUES), 4)),
      frame(FRAME.data, FLAG.endStream, stream),
      frame(FRAME.headers, FLAG.endStream | FLAG.endHeaders, stream, encodeHeaders([['trailer', 'x']])),
      frame(random.below(17), random.below(256), streamOrSession, '\0'.repeat(random.below(10))),
      // A frame with a wrong size takes a separate path in the parser.
      frame(this.pick(Object.values(FRAME)), 0, streamOrSession, 'x'),
    ]);
  }

  /** Returns the number of calls on the connection, which sometimes exceeds the limits for anonymous callers. */
  private callCount(): number {
    return this.random.chance(0.02) ? 150 : 1 + this.random.below(6);
  }

  private headers(type: string): Header[] {
    const headers: Header[] = [['content-type', `application/${type}`]];
    if (this.random.chance(0.5)) headers.push(['authorization', `Bearer ${this.target.token}`]);
    while (this.random.chance(0.4)) {
      const [name, values] = this.pick(HEADERS);
      headers.push([name, this.usually(this.pick(values), ODD_VALUES)]);
    }
    return headers;
  }

  /** Adds the flags and the length that precede a message in gRPC and in Connect streams. */
  private withPrefix(message: string): string {
    const flags = this.usually(Number(message === GZIP_BOMB), [0, 1, 2, 128]);
    return uint(flags, 1) + uint(this.usually(message.length, BOUNDARY_VALUES), 4) + message;
  }

  private setting(): string {
    return uint(1 + this.random.below(9), 2) + uint(this.pick(BOUNDARY_VALUES), 4);
  }

  /** Returns an HTTP/2 error code. NO_ERROR and CANCEL are the most frequent, because Node.js treats them specially. */
  private errorCode(): string {
    return uint(this.pick([0, 8, this.random.below(16)]), 4);
  }

  private usually<T>(value: T, exceptions: readonly T[]): T {
    return this.random.chance(0.85) ? value : this.pick(exceptions);
  }

  private pick<T>(values: readonly T[]): T {
    return values[this.random.below(values.length)] as T;
  }
}

/** Waits until a socket emits `event` or closes. */
function waitFor(socket: Socket, event: string): Promise<unknown> {
  return new Promise((resolve) => socket.once(event, resolve).once('close', resolve));
}

function uint(value: number, size: number): string {
  const bytes = Buffer.alloc(size);
  bytes.writeUIntBE(value, 0, size);
  return bytes.toString('latin1');
}

function frame(type: number, flags: number, stream: number, payload = ''): string {
  return uint(payload.length, 3) + uint(type, 1) + uint(flags, 1) + uint(stream, 4) + payload;
}

/** Encodes headers as HPACK literals without indexing (RFC 7541, section 6.2.2). Each string must be below 16 KiB. */
function encodeHeaders(headers: readonly Header[]): string {
  const encode = (text: string): string => {
    const rest = text.length - 127;
    return String.fromCharCode(...(rest < 0 ? [text.length] : [127, 128 | (rest & 127), rest >> 7])) + text;
  };
  return headers.map(([name, value]) => `\0${encode(name)}${encode(value)}`).join('');
}
