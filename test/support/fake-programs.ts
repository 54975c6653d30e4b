import type { ProgramProcess, ProgramStarter } from '../../src/testbed/engines/foreign-nodes/stdio-protocol.js';

/** Returns a `ProgramStarter` that handles the events of every stdio node with a function instead of a process. */
export function fakePrograms(answer: ProgramProcess['respond'], end = (): void => {}): ProgramStarter {
  return fakeProgramStarter(() => ({ begin: () => true, respond: answer, end }));
}

/** Returns a `ProgramStarter` that calls `start` to create a fake process for each program instance. */
export function fakeProgramStarter(start: () => ProgramProcess): ProgramStarter {
  return { start, prepare: async () => {}, directoryOf: () => '.' };
}
