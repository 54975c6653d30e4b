// The baseline for the download benchmark, with the same number of processes as the real download.
//
// The downloader requests each chunk with a datagram as large as a real request, keeps up to `window` requests in
// flight, and hashes and writes each reply. Like a node, it reads and writes files in blocks of 256 KiB.

import { createHash } from 'node:crypto';
import type { RemoteInfo } from 'node:dgram';
import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import { handleRequests } from '../harness/handle-requests.js';
import { openUdpSocket } from '../harness/udp-socket.js';

const CHUNK_BYTES = 8_192;
const BLOCK_BYTES = 32 * CHUNK_BYTES;

handleRequests({
  async source({ file }: { file: string }) {
    const socket = await openUdpSocket();
    const fd = openSync(file, 'r');
    const block = Buffer.alloc(BLOCK_BYTES);
    let loadedBlock = -1;
    socket.on('message', (request: Buffer, from: RemoteInfo) => {
      const chunk = request.readUInt32LE();
      const blockIndex = Math.floor((chunk * CHUNK_BYTES) / BLOCK_BYTES);
      if (blockIndex !== loadedBlock) readSync(fd, block, 0, BLOCK_BYTES, blockIndex * BLOCK_BYTES);
      loadedBlock = blockIndex;
      const at = (chunk * CHUNK_BYTES) % BLOCK_BYTES;
      socket.send(Buffer.concat([request, block.subarray(at, at + CHUNK_BYTES)]), from.port, '127.0.0.1');
    });
    return { port: socket.address().port };
  },

  async fetch({ port, chunks, window, file }: { port: number; chunks: number; window: number; file: string }) {
    const socket = await openUdpSocket();
    const fd = openSync(file, 'w');
    const start = performance.now();
    const block = Buffer.alloc(BLOCK_BYTES);
    let [requested, received] = [0, 0];
    const requestNext = (): void => {
      if (requested === chunks) return;
      const request = Buffer.alloc(80);
      request.writeUInt32LE(requested++);
      socket.send(request, port, '127.0.0.1');
    };
    await new Promise<void>((resolve) => {
      socket.on('message', (reply: Buffer) => {
        const data = reply.subarray(80);
        createHash('sha256').update(data).digest();
        block.set(data, (received * CHUNK_BYTES) % BLOCK_BYTES);
        if ((++received * CHUNK_BYTES) % BLOCK_BYTES === 0) writeSync(fd, block);
        if (received === chunks) resolve();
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
