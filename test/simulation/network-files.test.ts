import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { runCommand } from '../support/run-command.js';
import { sampleOf } from '../support/thorough.js';

/** Of seed 1. A change of the protocol's behavior changes them: renew them then, and say in the commit why. */
const DIGESTS = JSON.parse(readFileSync(new URL('network-digests.json', import.meta.url), 'utf8')) as Record<
  string,
  string
>;
const DIRECTORY = join(ROOT, 'examples/networks');
const FILES = readdirSync(DIRECTORY).filter((name) => name.endsWith('.yaml'));
/** Those that take seconds: they have many nodes, or last long. */
const LARGE =
  /^(broadcast|bursts|cars|counter|gossip-glomers|hyparview|peer-sampling|plumtree|pull|push-pull|residue)\./;

test.each(sampleOf(FILES, (name) => !LARGE.test(name)))(
  'the example %s keeps what it asserts, and goes the same way as ever',
  async (file) => {
    const { lines } = await runCommand(
      'network',
      'run',
      join(DIRECTORY, file),
      '--engine',
      'emulated',
      '--seed',
      '1',
      '--digest',
    );
    const text = lines.join('\n');
    expect(/^ {2}seed 1 {2}(\w{64})$/m.exec(text)?.[1]).toBe(DIGESTS[file]);
    expect(text).toContain(/^p(eer-sampling|ush-sum)/.test(file) ? '\nfinal value across nodes ' : 'assertions\n  passed '); // without rumors there is nothing to assert
    expect(text).not.toContain('FAILED');
  },
);
