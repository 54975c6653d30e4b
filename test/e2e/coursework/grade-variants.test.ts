// Runs a sample of `make verify CHECK=grading-variants`, which grades the variants of the test nodes and runs the
// commands on the student pages.

import { expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { TestProcess } from '../test-processes.js';

const SAMPLE = ['reports-malformed', 'fields-in-another-order', 'panics'];

test('a correct node that prints diagnostics gets full points, and the commands for faulty nodes reproduce their failures', {
  ...requires('go', 'sandbox'),
  timeout: 180_000,
}, async () => {
  const script = `${ROOT}/test/long/grading-variants/variants.mjs`;
  const command = new TestProcess(process.execPath, [script, '--quick', `--program=${PROGRAM}`, ...SAMPLE]);
  expect(await command.exited, command.stdout + command.stderr).toBe(0);
  expect(command.stdout.match(/^ok /gm)).toHaveLength(SAMPLE.length);
});
