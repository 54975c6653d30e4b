import type { ProgramProcess, ProgramStarter } from '../../src/testbed/engines/stdio-protocol.js';

/** Starts no process: a function answers in the place of each stdio program. */
export function fakePrograms(answer: ProgramProcess['respond'], end = (): void => {}): ProgramStarter {
  return poolOf(() => ({ begin: () => true, respond: answer, end }));
}

/** Starts no process: `start` makes what stands for each instance of a program. */
export function poolOf(start: () => ProgramProcess): ProgramStarter {
  return { start, prepare: async () => {}, directoryOf: () => '.' };
}
