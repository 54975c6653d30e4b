import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { ROOT } from '../../architecture/sources.js';
import { codeBlocksIn } from '../../support/code-blocks.js';
import { runCommand } from '../../support/run-command.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const directory = makeTestDirectory();
const STRATEGIES = codeBlocksIn('ts').filter(({ page }) => page === 'docs/guides/custom-strategies.md');

test.each(codeBlocksIn('yaml'))(
  'the network file $name from the documentation runs successfully',
  { tags: ['slow'] },
  async ({ name, text }) => {
    const path = directory.write(`${name}/network.yaml`, text);
    const strategy = STRATEGIES.find((one) => text.includes('parameters:') === one.text.includes('parameters'));
    directory.write(`${name}/my-strategy.ts`, strategy?.text ?? '');
    // Files with external programs need a submission, so they are left to test/e2e.
    if (parseNetworkFile(text, path).programs.length > 0) return;
    const { status, errorLines } = await runCommand('network', 'run', path);
    expect([status, errorLines]).toEqual([0, []]);
  },
);

test('the example with a trace runs without notes, also if the trace is compressed', async () => {
  const read = (name: string) => readFileSync(join(ROOT, 'examples/traces', name));
  const path = directory.write('traces/taxis.yaml', read('taxis.yaml'));
  const compressed = gzipSync(read('taxis.movements'));
  directory.write('traces/taxis.movements', compressed);
  const { status, lines, errorLines } = await runCommand('network', 'run', path);
  expect([status, errorLines, lines[0]]).toEqual([0, [], expect.stringContaining('12 nodes')]);
  directory.write('traces/taxis.movements', compressed.subarray(0, 100));
  expect((await runCommand('network', 'check', path)).errorLines.join()).toContain('damaged gzip file');
});
