import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs, { closeSync, openSync, readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { buildSync } from 'esbuild';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { LineWriter } from '../../src/system/line-writer.js';
import { directoryForEachTest } from '../support/test-directory.js';

describe('LineWriter on a file', () => {
  let directory: string;
  let path: string;
  let fd: number;

  directoryForEachTest((path) => void (directory = path));
  beforeEach(() => {
    path = join(directory, 'out');
    fd = openSync(path, 'w');
  });

  afterEach(() => closeSync(fd));

  const written = () => readFileSync(path, 'utf8');

  test('LineWriter writes buffered lines in order at the end of the event-loop iteration', async () => {
    const writer = new LineWriter(fd);
    writer.write('one\n');
    writer.write('two\n');
    expect(written()).toBe('');
    await nextIteration();
    await nextIteration();
    expect(written()).toBe('one\ntwo\n');
  });

  test('LineWriter writes immediately when its buffer reaches the size threshold', () => {
    const writer = new LineWriter(fd);
    writer.write(`${'x'.repeat(65_536)}\n`);
    expect(written()).toHaveLength(65_537);
  });

  test('LineWriter writes all buffered lines synchronously when it is closed', () => {
    const writer = new LineWriter(fd);
    const lines = Array.from({ length: 10_000 }, (_, i) => `line ${i} ü\n`);
    for (const line of lines) writer.write(line);
    void writer.close();
    expect(written()).toBe(lines.join(''));
    expect(writer.droppedLines).toBe(0);
  });

  test('LineWriter drops and counts lines when the disk is full, and reports each loss', () => {
    const write = vi.spyOn(fs, 'writeSync').mockImplementation(() => {
      throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    });
    syncBuiltinESMExports();
    onTestFinished(() => {
      write.mockRestore();
      syncBuiltinESMExports();
    });
    const reasons: string[] = [];
    const writer = new LineWriter(fd, (lines, reason) => reasons.push(`${lines}: ${reason}`));
    writer.write('lost\n');
    void writer.close();
    writer.write('lost\ntoo\n');
    void writer.close();
    expect(writer.droppedLines).toBe(3);
    expect(reasons).toEqual(['1: the disk is full', '2: the disk is full']);
  });
});

describe('LineWriter on standard output', () => {
  const COUNT = 20_000;

  /**
   * Spawns a process that writes COUNT lines to standard output, prints "written" to standard error, and closes the
   * writer when it receives input. Closing has no timeout, because the reader can be slow on a busy machine.
   */
  function spawnWriter(setup: string): ChildProcessWithoutNullStreams {
    const code = `
      import { LineWriter } from '../../src/system/line-writer.ts';
      ${setup}
      const writer = new LineWriter(1);
      for (let i = 0; i < ${COUNT}; i++) writer.write('line ' + i + ' ' + 'x'.repeat(40) + '\\n');
      writer.flush();
      process.stderr.write('written\\n');
      process.stdin.on('data', async () => { await writer.close(Infinity); process.stderr.write('dropped ' + writer.droppedLines + '\\n', () => process.exit(7)); });
    `;
    const stdin = { contents: code, resolveDir: import.meta.dirname };
    const { outputFiles } = buildSync({ stdin, bundle: true, platform: 'node', write: false });
    return spawn(process.execPath, ['-e', outputFiles.map((file) => file.text).join('')]);
  }

  async function text(stream: NodeJS.ReadableStream): Promise<string> {
    let all = '';
    for await (const piece of stream) all += String(piece);
    return all;
  }

  /** Makes standard output synchronous, as Node.js does for a pipe on Windows. */
  const AS_WINDOWS = `
    process.stdout._handle.setBlocking(true);
    process.stdout._write = (bytes, _, done) => { require('node:fs').writeSync(1, bytes); done(); };
    Object.defineProperty(process, 'platform', { value: 'win32' });
  `;

  test.each(['Unix', 'Windows'])(
    'LineWriter does not block on a full %s pipe, and delivers every line once the other end starts reading',
    {
      tags: ['slow'],
    },
    async (system) => {
      const child = spawnWriter(system === 'Windows' ? AS_WINDOWS : '');
      onTestFinished(() => void child.kill());
      await once(child.stderr, 'data');
      const all = text(child.stdout);
      const stderr = text(child.stderr);
      child.stdin.write('end\n');
      expect(await once(child, 'exit')).toEqual([7, null]);
      expect(await stderr).toBe('dropped 0\n');
      expect((await all).split('\n')).toHaveLength(COUNT + 1);
    },
  );
});

describe('LineWriter on a pipe', () => {
  /** A file descriptor number that no real file uses. */
  const PIPE_FD = 1_000_000;
  const LINES = 'a line of the node\n'.repeat(10_000);

  /**
   * Installs a fake pipe. For each write, `take` returns the number of bytes to accept or an error code. Returns a
   * function that returns the accepted text.
   */
  function installFakePipe(take: () => number | 'EAGAIN' | 'EPIPE'): () => string {
    const { writeSync } = fs;
    let taken = '';
    const write = (fd: number, bytes: Buffer): number => {
      if (fd !== PIPE_FD) return writeSync(fd, bytes);
      const result = take();
      if (typeof result === 'string') throw Object.assign(new Error(result), { code: result });
      taken += bytes.toString('utf8', 0, result);
      return Math.min(result, bytes.length);
    };
    const replace = (used: typeof write): void => {
      Object.assign(fs, { writeSync: used });
      syncBuiltinESMExports();
    };
    replace(write);
    onTestFinished(() => replace(writeSync));
    return () => taken;
  }

  test('LineWriter.close waits for a slow reader as long as the reader makes progress', () => {
    let writes = 0;
    const taken = installFakePipe(() => (writes++ % 2 === 0 ? 4_096 : 'EAGAIN'));
    const writer = new LineWriter(PIPE_FD);
    writer.write(LINES);
    void writer.close(60_000, 50);
    expect([taken(), writer.droppedLines]).toEqual([LINES, 0]);
  });

  test('LineWriter.close gives up if the reader never reads', () => {
    const taken = installFakePipe(() => 'EAGAIN');
    const writer = new LineWriter(PIPE_FD);
    writer.write(LINES);
    void writer.close(60_000, 50);
    expect(taken()).toBe('');
  });

  test('LineWriter drops and counts lines after the reader closes the pipe', () => {
    installFakePipe(() => 'EPIPE');
    const writer = new LineWriter(PIPE_FD);
    writer.write(LINES);
    writer.write('reader is gone\n');
    void writer.close();
    expect(writer.droppedLines).toBe(10_000);
  });
});
