// The shell commands with which a student reproduces a failure.

import { formatOptions, formatShellWord } from '../../testbed/scenario/programs/commands.js';
import { type GradingConfig, type GradingScenario } from './grading-file.js';

/** Returns the options that build and run a submission as the grader did. */
function getProgramOptions({ commands = {} }: GradingConfig) {
  return { directory: '.', ...commands, build: commands.build ?? (commands.node === undefined ? undefined : 'auto') };
}

/** Returns the command that builds and starts a submission: the first network, or else the conformance checks. */
export function startCommand(grading: GradingConfig): string {
  return grading.networks[0] ? networkCommand(grading, grading.networks[0]) : conformCommand(grading);
}

/** Returns the command that reruns a network in the submission's directory. The command contains the network file. */
export function networkCommand(grading: GradingConfig, network: GradingScenario, seed = network.seed): string {
  const options = formatOptions({ seed, ...getProgramOptions(grading) });
  return `printf %s ${formatShellWord(network.files[0].text)} | peerster network run -${options}`;
}

/** Returns the command that builds the submission and checks the given requirements, or all requirements. */
export function conformCommand(grading: GradingConfig, only?: string, strict = false): string {
  const { node, ...program } = getProgramOptions(grading);
  const options = formatOptions({ only, strict, profile: grading.year, ...program });
  return `peerster conform${options}${node === undefined ? '' : ` -- ${formatShellWord(node)}`}`;
}
