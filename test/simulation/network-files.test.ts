import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { runCommand } from '../support/run-command.js';

/**
 * The expected digest of each example with seed 1. Any change in protocol behavior changes the digests. If that is
 * intended, update the file and explain why in the commit message.
 */
const DIGESTS = JSON.parse(readFileSync(new URL('network-digests.json', import.meta.url), 'utf8')) as Record<
  string,
  string
>;
const DIRECTORY = join(ROOT, 'examples/networks');
const FILES = readdirSync(DIRECTORY).filter((name) => name.endsWith('.yaml'));
/** Matches the examples that take seconds to run because they are large or long. */
const LARGE =
  /^(broadcast|bursts|cars|counter|gossip-glomers|hyparview|peer-sampling|plumtree|pull|push-pull|residue)\./;

for (const file of FILES)
  test(`the example network ${file} passes its assertions and reproduces the recorded hash of its run`, {
    tags: LARGE.test(file) ? ['extended'] : [],
  }, async () => {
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
    // The peer sampling and push-sum examples publish no rumors, so they have no assertions.
    expect(text).toContain(
      /^p(eer-sampling|ush-sum)/.test(file) ? '\nfinal value across nodes ' : 'assertions\n  passed ',
    );
    expect(text).not.toContain('FAILED');
  });
