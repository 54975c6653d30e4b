import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { YamlFileError } from '../../../src/testbed/network-file/yaml-file.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';

/** A minimal network file. It has five lines, so appended text starts at line 6. */
export const SMALL = `
nodes: [ann, bob, eve]
topology: line
workload:
  once: 0
`;

export function read(text: string): Scenario {
  return parseNetworkFile(text, 'net.yaml');
}

/** Returns the errors in a network file as `line: message` strings, or an empty list if the file is valid. */
export function problemsOf(text: string): string[] {
  try {
    read(text);
  } catch (error) {
    if (error instanceof YamlFileError) return error.problems.map(({ line, message }) => `${line}: ${message}`);
    throw error;
  }
  return [];
}

export function linesOf(text: string): number[] {
  return problemsOf(text).map((problem) => Number(problem.split(':')[0]));
}
