// Checks that stack traces of the bundled program name functions, and on request the TypeScript sources.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

const NODE_ARGS = [
  'node',
  '-UIPort=0',
  '--gossip-addr=127.0.0.1:0',
  '-peers=127.0.0.1:9',
  '-set=antiEntropy=50ms',
  '-log-level=warn',
];
const SOURCE_MAPS = '--enable-source-maps';
const FAIL = `() => { throw new Error('injected'); }`;
/** Makes the node throw when it sends its first datagram. */
const FAIL_UDP_SEND = `require('node:dgram').Socket.prototype.send = ${FAIL};`;

/** Returns an environment in which every Node.js process and worker thread runs `code` first. */
function preload(code: string, flags = ''): Record<string, string> {
  const path = join(newDirectory(), 'preload.cjs');
  writeFileSync(path, code);
  return { NODE_OPTIONS: `--require=${path} ${flags}` };
}

/** Returns the function name, file and source text of the innermost frame that points into src. */
function findSourceFrame(stack: string): { name: string; file: string; code: string } {
  const match = /at (?:(\S+) \()?\S*\/(src\/\S+\.ts):(\d+):\d+/.exec(stack);
  if (match === null) throw new Error(`no frame points into src:\n${stack}`);
  const [, name = '', file = '', line] = match;
  return { name, file, code: readFileSync(join(ROOT, file), 'utf8').split('\n')[Number(line) - 1] ?? '' };
}

describe('stack traces of the built program', () => {
  const udpSendFrame = {
    name: expect.stringMatching(/^\w*Udp\w+\.\w+$/),
    file: expect.stringMatching(/^src\/node\/udp\//),
    code: expect.stringContaining('.send('),
  };

  test('the stack trace of an uncaught error names the functions', async () => {
    const node = programs.start(NODE_ARGS, preload(FAIL_UDP_SEND));
    expect(await node.exited).toBe(1);
    expect(node.stderr).toMatch(/^peerster: Error: injected\n/);
    expect(node.stderr).toMatch(/at \w*Udp\w+\.\w+ \(peerster-node-\w+\.cjs:\d+:\d+\)/);
  });

  test('with --enable-source-maps, a stack trace shows the source file and line', async () => {
    const node = programs.start(NODE_ARGS, preload(FAIL_UDP_SEND, SOURCE_MAPS));
    expect(await node.exited).toBe(1);
    expect(node.stderr).toMatch(/^peerster: Error: injected\n/);
    expect(findSourceFrame(node.stderr)).toEqual(udpSendFrame);
    expect(node.stderr).not.toMatch(/peerster[-\w]*\.cjs/);
  });

  test.each([
    ['its cause', `new Error('outer', { cause: new Error('inner') })`, /^peerster: Error: outer\n.*Error: inner\n/s],
    ['a value that is not an Error', 'null', /^peerster: null\n$/],
  ])('an uncaught exception is printed with %s', async (_, thrown, expected) => {
    const env = preload(`require('node:dgram').Socket.prototype.send = () => { throw ${thrown}; };`);
    const node = programs.start(NODE_ARGS, env);
    expect(await node.exited).toBe(1);
    expect(node.stderr).toMatch(expected);
  });

  test('with --enable-source-maps, a stack trace in the JSON log shows the source file and line', async () => {
    const node = programs.start([...NODE_ARGS, '--json'], preload(FAIL_UDP_SEND, SOURCE_MAPS));
    expect(await node.exited).toBe(1);
    const { cause } = JSON.parse(node.errorLines.at(-1) ?? '') as { cause: string };
    expect(findSourceFrame(cause)).toEqual(udpSendFrame);
  });

  test('with --enable-source-maps, a stack trace from the supervisor process shows the source file and line', async () => {
    // The supervisor catches spawn errors, so the injected code prints the stack trace itself before it throws.
    const env = preload(
      `
      if (process.argv[3] === 'supervisor') {
        require('node:child_process').spawn = () => { console.trace(); throw new Error('injected'); };
      }`,
      SOURCE_MAPS,
    );
    const network = programs.start(['network', 'run', 'examples/networks/flood.yaml', '--engine=processes'], env);
    await network.exited;
    expect(findSourceFrame(network.stderr)).toMatchObject({
      file: expect.stringMatching(/^src\/testbed\/supervisor\//),
      code: expect.stringContaining('spawn('),
    });
  });
});
