import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runJobs } from './pool.mjs';

/** A worker whose behavior depends on the name of the simulation. Its digest is the number of jobs that it has run. */
const FAKE_WORKER = `
  let count = 0;
  process.on('message', ({ simulation }) => process.send({ kind: 'started', mode: 'course' }, () => {
    count++;
    if (simulation === 'throws') return process.send({ kind: 'threw', stack: 'Error: broken' });
    if (simulation === 'exits') process.exit(3);
    while (simulation === 'hangs');
    process.send({ kind: 'finished', result: { violations: [], digest: String(count) } });
    process.send({ kind: 'idle' });
  }));`;

async function bundle(directory: string): Promise<string> {
  const path = join(directory, 'fake.cjs');
  await writeFile(path, FAKE_WORKER);
  return path;
}

function toJobs(...simulations: readonly string[]): { simulation: string; seed: number }[] {
  return simulations.map((simulation, seed) => ({ simulation, seed }));
}

describe('the pool of simulation workers', { tags: ['slow'] }, () => {
  test.for([
    ['throws', 'exception'],
    ['exits', 'crash'],
  ] as const)('reports a seed that %s, and runs the next seeds in a new worker', async ([simulation, property]) => {
    expect(await runJobs(toJobs('passes', simulation, 'passes', 'passes'), { workers: 1, bundle })).toMatchObject([
      { seed: 0, violations: [], digest: '1' },
      { seed: 1, mode: 'course', violations: [{ property }] },
      { seed: 2, violations: [], digest: '1' },
      { seed: 3, violations: [], digest: '2' },
    ]);
  });

  test('reports each seed that hangs', async () => {
    const outcomes = await runJobs(toJobs('hangs', 'hangs'), { workers: 1, timeoutMs: 200, bundle });
    expect(outcomes).toMatchObject([0, 1].map((seed) => ({ seed, violations: [{ property: 'hang' }] })));
  });

  test('returns only the finished runs after an interruption', async () => {
    const controller = new AbortController();
    const onJobEnded = (): void => void setImmediate(() => controller.abort());
    const options = { workers: 1, signal: controller.signal, onJobEnded, bundle };
    expect(await runJobs(toJobs('passes', 'hangs', 'passes'), options)).toMatchObject([{ seed: 0, violations: [] }]);
  });

  test('reports an error in the real worker with the location in the source file', async () => {
    const [outcome] = await runJobs(toJobs('unknown'));
    expect(outcome?.violations[0]?.problem).toMatch(/unknown simulation.*\n.*runner\/worker\.ts:\d+/);
  });
});
