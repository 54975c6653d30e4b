import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { afterEach, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { copyProgram, PROGRAM } from '../../support/build.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

/** Returns the path of a bundle in dist. */
function findBundle(name: 'main' | 'node' | 'client'): string {
  const files = readdirSync(`${ROOT}dist`).filter((file) => new RegExp(`^peerster-${name}-\\w+\\.cjs$`).test(file));
  expect(files).toHaveLength(1);
  return `${ROOT}dist/${files[0]}`;
}

/** Returns the source files of a bundle, relative to the repository root. */
function listSources(name: 'main' | 'node' | 'client'): string[] {
  const { sources } = JSON.parse(readFileSync(`${findBundle(name)}.map`, 'utf8')) as {
    sources: string[];
  };
  return sources.map((path) => path.replace(/^\.\.\//, ''));
}

test.for(['main', 'node', 'client'] as const)(
  'the %s bundle contains only ASCII, because it is read as Latin-1',
  (name) => {
    expect(readFileSync(findBundle(name), 'utf8').match(/[\u0080-\uffff]/g)).toBeNull();
  },
);

// A node needs a few modules of the testbed for custom strategies, the parsing of settings and --allow-attach.
test.for([
  /^src\/coursework\//,
  /^src\/testbed\/(builds|checker|launchers|recording|runner|server)\//,
  /^src\/testbed\/engines\/(emulated|local|processes)\//,
  /^src\/testbed\/report\/(?!terminal\/width)/,
  /^src\/cli\/(network|node-client)\//,
  /node_modules\/(yaml|@observablehq)\//,
])("only the main bundle, and not the node's, contains %s", (pattern) => {
  expect(listSources('main').some((path) => pattern.test(path))).toBe(true);
  expect(listSources('node').filter((path) => pattern.test(path))).toEqual([]);
});

test("the node's bundle stays below 5 MB, because every node keeps it in memory", () => {
  expect(statSync(findBundle('node')).size).toBeLessThan(5_000_000);
});

test('the client bundle stays below 2.5 MB, because every client command reads it', () => {
  expect(statSync(findBundle('client')).size).toBeLessThan(2_500_000);
});

test('a client command runs without the other bundles', () => {
  const program = copyProgram(newDirectory(), /^peerster-(main|node)-/);
  expect(spawnSync(process.execPath, [program, 'send', '--help']).status).toBe(0);
});

test('a node runs without the main bundle', async () => {
  const program = copyProgram(newDirectory(), /^peerster-main-/);
  const node = programs.run(program, ['node', '--ui-port=0', '--gossip-addr=127.0.0.1:0', '--ready']);
  await node.ready();
  expect(await node.stop()).toBe(0);
});

test.for([
  ['18.20.8', 1],
  ['24.24.0', 1],
  ['26.7.0', 1],
  ['26.14.1', 1],
  ['26.15.0', 0],
  ['27.0.0', 0],
] as const)('with Node.js %s, the launcher exits with status %i', ([version, expected]) => {
  const script = `Object.defineProperty(process.versions, 'node', { value: '${version}' }); require(process.argv[1]);`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', script, PROGRAM, '--version'], { encoding: 'utf8' });
  expect([status, stderr.includes('requires Node.js 26.15 or later')]).toEqual([expected, expected === 1]);
});
