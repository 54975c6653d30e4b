// Tests custom dissemination strategies in standalone nodes and in the engines that use real sockets.

import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { copyProgram } from '../../support/build.js';
import { runCommand } from '../../support/run-command.js';
import { makeTestDirectory, newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const { path: directory } = makeTestDirectory();
const programs = new TestProcesses();
afterEach(() => programs.killAll());

const ENDLESS = `export default (node) => ({
  onRumor(rumor) {
    let rounds = 0;
    while (rumor.id > 0) rounds++;
  },
});
`;

function writeNetwork(strategy: string, more = ''): string {
  writeFileSync(join(directory, 'my-strategy.ts'), strategy);
  const file = join(directory, 'network.yaml');
  writeFileSync(file, `nodes: 2\ntopology: line\nstrategy: ./my-strategy.ts\nworkload: { from: n1, once: 0 }\n${more}`);
  return file;
}

// Each case takes 3 s of CPU time.
test.each([
  ['in a strategy', ENDLESS, 4],
  ['before the strategy is exported', '\nwhile (true);\nexport default () => ({});\n', 2],
])(
  'an infinite loop %s stops the program with an error that gives the line number',
  { tags: ['extended'] },
  async (_place, strategy, line) => {
    const program = programs.start(['network', 'run', writeNetwork(strategy), '--engine', 'local']);
    expect(await program.exited).toBe(1);
    expect(program.stderr).toMatch(
      new RegExp(`^peerster: \\S*my-strategy\\.ts:${line}: a strategy call did not return after 3 s of CPU time$`, 'm'),
    );
  },
);

test('an infinite loop stops the program although its standard error has no reader', {
  tags: ['extended'],
}, async () => {
  const program = programs.start(['network', 'run', writeNetwork(ENDLESS), '--engine', 'local']);
  program.child.stderr?.destroy();
  expect(await program.exited).toBe(1);
});

test('the processes engine passes parameters to a custom strategy, and an exception in the strategy fails the run', async () => {
  const strategy = `export const parameters = { fanOut: 2 };
export default (node) => ({
  onRumor() {
    throw new Error('fan-out ' + node.parameters.fanOut);
  },
});
`;
  const file = writeNetwork(strategy);
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace('./my-strategy.ts', '{ module: ./my-strategy.ts, parameters: { fanOut: 7 } }'),
  );
  const { status, lines, errorLines } = await runCommand('network', 'run', file, '--engine', 'processes');
  expect([status, [...lines, ...errorLines].join('\n')]).toEqual([
    1,
    expect.stringMatching(/my-strategy\.ts:4: Error: fan-out 7/),
  ]);
});

test('a node with an invalid custom strategy exits without reporting that it is ready', async () => {
  writeNetwork('export default () => ({ onRumour() {} });\n');
  const refused = programs.localNode(`--strategy=${join(directory, 'my-strategy.ts')}`);
  await expect(refused).rejects.toThrow(
    /^the command exited: peerster node: .*unknown strategy callback "onRumour"; did you mean "onRumor"\?$/m,
  );
});

test('a node with a custom strategy warns that rumor mongering settings have no effect, and shows how to set strategy parameters', async () => {
  writeNetwork('export default () => ({ onRumor() {} });\n');
  const node = await programs.localNode(
    `--strategy=${join(directory, 'my-strategy.ts')}`,
    '--set=fanOut=3,ackTimeout=500ms',
  );
  await expect.poll(() => node.stderr).toContain('setting fanOut applies only to the mongering strategy');
  expect(node.stderr).toContain(`--strategy='${join(directory, 'my-strategy.ts')}?fanOut=3'`);
  expect(node.stderr).not.toContain('ackTimeout');
});

test('a node in simple broadcast mode warns that rumor mongering settings have no effect', async () => {
  const simple = await programs.localNode('--simple', '--set=fanOut=3');
  await expect
    .poll(() => simple.stderr)
    .toContain('setting fanOut applies only to the mongering strategy, but nodes use simple');
});

test("the JSON report includes a custom strategy's parameters, source code and imported files", async () => {
  writeFileSync(join(directory, 'helper.ts'), 'export const factor = 2;\n');
  const strategy = `import { factor } from './helper.js';
export const parameters = { fanOut: 2 };
export default (node) => ({ onRumor: (rumor) => void [...node.peers].slice(0, factor * node.parameters.fanOut).map((peer) => node.send(rumor, peer)) });
`;
  const { lines } = await runCommand('network', 'run', writeNetwork(strategy), '--json');
  const { strategy: reported, provenance } = JSON.parse(lines.join('\n')) as {
    strategy: object;
    provenance: { files: readonly { path: string; text: string }[] };
  };
  expect(reported).toEqual({ module: join(directory, 'my-strategy.ts'), parameters: {} });
  expect(provenance.files.map(({ path }) => path).slice(1)).toEqual(['./my-strategy.ts', 'helper.ts']);
  expect(provenance.files[1]?.text).toBe(strategy);
});

test('a program without esbuild explains how to install it in the home directory, and then uses that copy', () => {
  const [home, file] = [newDirectory(), writeNetwork('export default () => ({ onRumor() {} });')];
  const argv = [copyProgram(newDirectory()), 'network', 'run', file];
  const run = () => spawnSync(process.execPath, argv, { env: { HOME: home }, encoding: 'utf8' });
  expect(run().stderr).toContain(`npm install --prefix "${home}/.cache/peerster/esbuild"`);
  mkdirSync(join(home, '.cache/peerster/esbuild'), { recursive: true });
  symlinkSync(`${ROOT}node_modules`, join(home, '.cache/peerster/esbuild/node_modules'));
  expect(run()).toMatchObject({ status: 0 });
});
