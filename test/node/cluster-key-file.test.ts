import { chmodSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterKeyFile } from '../../src/node/cluster-key-file.js';
import { runCommand } from '../support/run-command.js';
import { newDirectory } from '../support/test-directory.js';

const [OLD, NEW] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];

function write(path: string, ...lines: (Buffer | string)[]): string {
  const text = lines.map((line) => (typeof line === 'string' ? line : line.toString('base64'))).join('\r\n');
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

/** Watches a key file on a fake clock. `poll` returns the keys that were reloaded since its last call. */
function watch(path: string) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const log: string[] = [];
  const reloads: (readonly Uint8Array[])[] = [];
  const file = new ClusterKeyFile(path, (level, message) => log.push(`${level}: ${message}`));
  file.watch((keys) => reloads.push(keys), new AbortController().signal);
  const poll = () => {
    vi.advanceTimersByTime(3_000);
    return reloads.splice(0);
  };
  return { file, log, poll };
}

describe('ClusterKeyFile', () => {
  test('cluster-key create writes a private file with one key and never overwrites it', async () => {
    const path = join(newDirectory(), 'cluster.key');
    expect((await runCommand('cluster-key', 'create', path)).status).toBe(0);
    const text = readFileSync(path, 'utf8');
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(watch(path)).toMatchObject({ file: { keys: [Buffer.from(text, 'base64')] }, log: [] });
    vi.useRealTimers();
    expect((await runCommand('cluster-key', 'create', path)).status).toBe(1);
    expect(readFileSync(path, 'utf8')).toBe(text);
  });

  test.for([
    [['# only a comment'], 'contains no key'],
    [[OLD, 'secret-but-short'], 'line 2 must be 32 bytes in base64'],
    [Array.from({ length: 40 }, (_, index) => Buffer.alloc(32, index)), 'contains 40 keys'],
  ] as const)('rejects invalid file %# without quoting its content', ([lines, error]) => {
    const load = () => new ClusterKeyFile(write(join(newDirectory(), 'key'), ...lines), () => {});
    expect(load).toThrow(error);
    expect(load).not.toThrow('secret');
  });

  test('reloads the keys after a symbolic link to their directory is swapped, as in Kubernetes', () => {
    const root = newDirectory();
    for (const version of ['v1', 'v2']) mkdirSync(join(root, version));
    write(join(root, 'v1/key'), OLD);
    write(join(root, 'v2/key'), '# rotated', NEW, '', OLD, NEW);
    symlinkSync('v1', join(root, 'data'));
    symlinkSync('data/key', join(root, 'key'));
    const { poll } = watch(join(root, 'key'));
    expect(poll()).toEqual([]);
    symlinkSync('v2', join(root, 'next'));
    renameSync(join(root, 'next'), join(root, 'data'));
    expect(poll()).toEqual([[NEW, OLD]]);
  });

  test('keeps the previous keys and logs one error while the file is invalid or missing', () => {
    const path = write(join(newDirectory(), 'key'), OLD);
    const { file, log, poll } = watch(path);
    write(path, NEW, 'typo');
    expect(poll()).toEqual([]);
    rmSync(path);
    expect(poll()).toEqual([]);
    expect(file.keys).toEqual([OLD]);
    expect(log).toEqual([expect.stringMatching(/^error: .*line 2/), expect.stringMatching(/^error: .*ENOENT/)]);
    write(path, NEW);
    expect(poll()).toEqual([[NEW]]);
  });

  test('does not quote a key that was given instead of a path', () => {
    const path = join(newDirectory(), Buffer.from(OLD).toString('base64'));
    expect(() => watch(path)).toThrow(/^the cluster key must be the path of a key file[^=]*$/);
  });

  test('warns if other users can read the file', () => {
    const path = write(join(newDirectory(), 'key'), OLD);
    chmodSync(path, 0o644);
    expect(watch(path).log).toEqual([expect.stringMatching(/^warn: .*permissions 0644/)]);
  });
});
