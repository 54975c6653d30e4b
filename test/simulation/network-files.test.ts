import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { runCommand } from '../support/run-command.js';

/**
 * The expected digest of each example with seed 1. Any change in protocol behavior changes the digests. If that is
 * intended, update the file and explain why in the commit message.
 *
 * The key is the file name for a run in the course mode or in the mode that the file selects. An example that selects
 * no mode also has a digest for the default mode, with the key `default/FILE`.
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

/** Runs an example with `--set` overrides, checks its assertions and returns its digest. */
async function runExample(file: string, ...overrides: readonly string[]): Promise<string | undefined> {
  const options = ['--engine=emulated', '--seed=1', '--digest', ...overrides.flatMap((each) => ['--set', each])];
  const { lines } = await runCommand('network', 'run', join(DIRECTORY, file), ...options);
  const text = lines.join('\n');
  // The peer sampling and push-sum examples publish no rumors, so they have no assertions.
  expect(text).toContain(
    /^p(eer-sampling|ush-sum)/.test(file) ? '\nfinal value across nodes ' : 'assertions\n  passed ',
  );
  expect(text).not.toContain('FAILED');
  return /^ {2}seed 1 {2}(\w{64})$/m.exec(text)?.[1];
}

for (const file of FILES) {
  const source = readFileSync(join(DIRECTORY, file), 'utf8');
  const selectsMode = /^(course|profile|join):/m.test(source);
  const options = { tags: LARGE.test(file) ? ['extended'] : [] };

  test(`the example network ${file} passes its assertions and reproduces its digest`, options, async () => {
    expect(await runExample(file)).toBe(DIGESTS[selectsMode ? file : `default/${file}`]);
  });

  if (selectsMode) continue;
  test(
    `the example network ${file} passes its assertions and reproduces its digest in the course mode`,
    options,
    async () => {
      const strategy = /^strategy:/m.test(source) ? [] : ['strategy=tree'];
      expect(await runExample(file, 'course=true', ...strategy)).toBe(DIGESTS[file]);
    },
  );
}
