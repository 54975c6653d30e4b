// Tests the V8 code cache that the launcher creates on first use.

import { chmodSync, readdirSync, readFileSync, statSync, truncateSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const NODE = ['node', '--ui-port=0', '--gossip-addr=127.0.0.1:0', '--ready'];
const SERVER = ['network', 'serve', '--port=0', '--ready'];

/**
 * Preloaded module that reports whether V8 accepted a cache. If REJECT is set, a changed flag makes V8 reject it.
 * OTHER_OWNER names a function of `fs` that then reports another owner, because only root can change a file's owner.
 * READ_ONLY makes directories appear read-only, even to root. The module also reports connections to a gRPC API,
 * which only the warm-up makes.
 */
const PRELOAD = `
  const vm = require('node:vm');
  if (process.env.REJECT) require('node:v8').setFlagsFromString('--expose-gc');
  if (process.env.OTHER_OWNER) {
    const fs = require('node:fs');
    const stat = fs[process.env.OTHER_OWNER];
    fs[process.env.OTHER_OWNER] = (...args) => {
      const stats = stat(...args);
      if (stats) stats.uid++;
      return stats;
    };
  }
  if (process.env.READ_ONLY) require('node:fs').accessSync = () => { throw new Error('read-only file system'); };
  require('node:diagnostics_channel').subscribe('net.server.socket', () => require('node:fs').writeSync(2, 'API used\\n'));
  vm.Script = class extends vm.Script {
    constructor(...args) {
      super(...args);
      if (this.cachedDataRejected === false) require('node:fs').writeSync(2, 'cache hit\\n');
    }
  };`;

const programs = new TestProcesses();
afterEach(() => programs.killAll());

/** Creates a home directory without a cache, and returns helpers that run the program with that home. */
function createHome() {
  const home = newDirectory();
  const directory = join(home, '.cache/peerster/code');
  const preload = join(newDirectory(), 'preload.cjs');
  writeFileSync(preload, PRELOAD);
  const env = { HOME: home, XDG_CACHE_HOME: '', PEERSTER_DEBUG: '1', NODE_OPTIONS: `--require "${preload}"` };
  const files = () => readdirSync(directory).map((name) => join(directory, name));
  /** Kills a server as soon as it is ready, and returns its standard error. */
  const startAndKill = async (argv = NODE, overrides = {}) => {
    const program = programs.start(argv, { ...env, ...overrides });
    await program.ready();
    await program.stop('SIGKILL');
    return program.stderr;
  };
  return { home, directory, env, files, startAndKill };
}

function flipBit(path: string): void {
  const content = readFileSync(path);
  content.writeUInt8(content.readUInt8(100_000) ^ 1, 100_000);
  writeFileSync(path, content);
}

describe('code cache', () => {
  test.for([NODE, SERVER])('concurrent first starts of %s that end by SIGKILL leave one usable cache', async (argv) => {
    const { files, startAndKill } = createHome();
    await Promise.all([startAndKill(argv), startAndKill(argv)]);
    const inodes = files().map((path) => statSync(path).ino);
    expect(inodes).toHaveLength(1);
    expect(await startAndKill(argv)).toContain('cache hit');
    expect(files().map((path) => statSync(path).ino)).toEqual(inodes);
  });

  test('help and failed commands save no cache, and a node does not use the cache of a short command', async () => {
    const { env, files, startAndKill } = createHome();
    for (const argv of [['version'], ['node', '--help'], ['send', '--help'], ['send', '--unknown']])
      await programs.start(argv, env).exited;
    expect(files()).toEqual([]);
    await programs.start(['completion', 'bash'], env).exited;
    expect(files()).toHaveLength(1);
    expect(await startAndKill()).not.toContain('cache hit');
  });

  test('a node runs the path of a message before it saves its cache, and at no other start', async () => {
    const { files, startAndKill } = createHome();
    expect(await startAndKill(NODE, { READ_ONLY: '1' })).not.toContain('API used');
    expect(files()).toEqual([]);
    const first = await startAndKill([...NODE, '--log-level=debug']);
    expect(first).toContain('API used');
    expect(first).not.toContain('cannot warm up');
    expect(await startAndKill()).not.toContain('API used');
  });

  test("a command without a cache starts from another command's cache and then saves its own", async () => {
    const { env, files, startAndKill } = createHome();
    await programs.start(['completion', 'bash'], env).exited;
    expect(await startAndKill(SERVER)).toContain('cache hit');
    expect(files()).toHaveLength(2);
    expect(await startAndKill(SERVER)).toContain('cache hit');
  });

  test.for([
    ['is truncated', (path: string) => truncateSync(path, 100_000)],
    ['has a flipped bit', flipBit],
    ['is writable by other users', (path: string) => chmodSync(path, 0o660)],
  ] as const)('a node replaces a cache that %s without loading it', async ([, damage]) => {
    const { files, startAndKill } = createHome();
    await startAndKill();
    for (const path of files()) damage(path);
    const stderr = await startAndKill();
    expect(stderr).toContain('cannot use the code cache');
    expect(stderr).not.toContain('cache hit');
    expect(await startAndKill()).toContain('cache hit');
  });

  test('a node replaces a cache that V8 rejects', async () => {
    const { startAndKill } = createHome();
    await startAndKill(NODE, { REJECT: '1' });
    expect(await startAndKill()).not.toContain('cache hit');
    expect(await startAndKill()).toContain('cache hit');
  });

  test('nodes with different V8 flags keep separate caches', async () => {
    const { env, startAndKill } = createHome();
    await startAndKill();
    await startAndKill(NODE, { NODE_OPTIONS: `${env.NODE_OPTIONS} --max-old-space-size=300` });
    expect(await startAndKill()).toContain('cache hit');
  });

  test('a node ignores a cache directory that other users can write to', async () => {
    const { directory, startAndKill } = createHome();
    await startAndKill();
    chmodSync(directory, 0o777);
    expect(await startAndKill()).not.toContain('cache hit');
  });

  test("a node does not write to another user's home or load their cache", async () => {
    const { home, startAndKill } = createHome();
    expect(await startAndKill(NODE, { OTHER_OWNER: 'statSync' })).toContain(`${home} belongs to another user`);
    expect(readdirSync(home)).toEqual([]);
    await startAndKill();
    expect(await startAndKill()).toContain('cache hit');
    expect(await startAndKill(NODE, { OTHER_OWNER: 'fstatSync' })).not.toContain('cache hit');
  });

  test.for(['', '/dev/null', '/proc'])('a node starts without a cache if HOME is "%s"', async (HOME) => {
    expect(await createHome().startAndKill(NODE, { HOME })).toContain('cannot use the code cache');
  });

  test('saving a cache removes all but the 48 newest files, including abandoned temporary files', async () => {
    const { directory, files, startAndKill } = createHome();
    await startAndKill();
    const current = files();
    for (let index = 0; index < 100; index++) {
      const path = join(directory, `${String(index).padStart(32, '0')}.cache${index % 2 === 0 ? '' : '.1f'}`);
      writeFileSync(path, '');
      utimesSync(path, index, index);
    }
    await startAndKill(SERVER);
    expect(files()).toHaveLength(48);
    expect(files()).toEqual(expect.arrayContaining(current));
  });
});
