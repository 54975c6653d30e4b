// The baseline for the download benchmark, with the same number of processes as the real download.
//
// The downloader requests each chunk with a datagram as large as a real request, keeps up to `window` requests in
// flight, and hashes and writes each reply. Like a node, it reads and writes files in blocks of 256 KiB.

import { createHash } from 'node:crypto';
import type { RemoteInfo } from 'node:dgram';
import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import { answer } from '../harness/answer.js';
import { openUdpSocket } from '../harness/udp-socket.js';

const CHUNK = 8_192;
const PIECE = 32 * CHUNK;

answer({
  async source({ file }: { file: string }) {
    const socket = await openUdpSocket();
    const fd = openSync(file, 'r');
    const piece = Buffer.alloc(PIECE);
    let held = -1;
    socket.on('message', (request: Buffer, from: RemoteInfo) => {
      const chunk = request.readUInt32LE();
      const number = Math.floor((chunk * CHUNK) / PIECE);
      if (number !== held) readSync(fd, piece, 0, PIECE, number * PIECE);
      held = number;
      const at = (chunk * CHUNK) % PIECE;
      socket.send(Buffer.concat([request, piece.subarray(at, at + CHUNK)]), from.port, '127.0.0.1');
    });
    return { port: socket.address().port };
  },

  /** Forwards datagrams in both directions between the downloader and the source at `port`. */
  async relay({ port }: { port: number }) {
    const socket = await openUdpSocket();
    let asker = 0;
    socket.on('message', (datagram: Buffer, from: RemoteInfo) => {
      if (from.port !== port) asker = from.port;
      socket.send(Buffer.from(datagram), from.port === port ? asker : port, '127.0.0.1');
    });
    return { port: socket.address().port };
  },

  async fetch({ port, chunks, window, file }: { port: number; chunks: number; window: number; file: string }) {
    const socket = await openUdpSocket();
    const fd = openSync(file, 'w');
    const start = performance.now();
    const piece = Buffer.alloc(PIECE);
    let [asked, got] = [0, 0];
    const requestNext = (): void => {
      if (asked === chunks) return;
      const request = Buffer.alloc(80);
      request.writeUInt32LE(asked++);
      socket.send(request, port, '127.0.0.1');
    };
    await new Promise<void>((resolve) => {
      socket.on('message', (reply: Buffer) => {
        const data = reply.subarray(80);
        createHash('sha256').update(data).digest();
        piece.set(data, (got * CHUNK) % PIECE);
        if ((++got * CHUNK) % PIECE === 0) writeSync(fd, piece);
        if (got === chunks) resolve();
        else requestNext();
      });
      for (let i = 0; i < window; i++) requestNext();
    });
    const seconds = (performance.now() - start) / 1_000;
    closeSync(fd);
    socket.close();
    return { seconds };
  },
});
