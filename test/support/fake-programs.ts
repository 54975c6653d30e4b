import type { ProgramProcess } from '../../src/testbed/external/stdio/program-node.js';
import type { ProgramPool } from '../../src/testbed/external/stdio/program-pool.js';

/** Starts no process: a function answers in the place of each program by lines. */
export function fakePrograms(answer: ProgramProcess['answer'], end = (): void => {}): ProgramPool {
  return poolOf(() => ({ begin: () => true, answer, end }));
}

/** Starts no process: `start` makes what stands for each instance of a program. */
export function poolOf(start: () => ProgramProcess): ProgramPool {
  return { start, prepare: async () => {}, folderOf: () => '.' } as unknown as ProgramPool;
}
