// The options of the commands that run a network file, and the command lines that reproduce a run.

import type { Reproduction } from '../../testbed/report/html/page.js';
import { nodeCountProblem } from '../../testbed/scenario/checks/scenario.js';
import { formatOptions, formatShellWord } from '../../testbed/scenario/programs/commands.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../testbed/scenario/scenario-node.js';
import { UsageError } from '../io.js';
import { formatProgramFlags, type ProgramFlags } from '../programs/options.js';

/** The options that modify the scenario in a network file. */
export interface ScenarioFlags extends ProgramFlags {
  readonly engine?: EngineKind | undefined;
  /** Path of a file that lists running nodes to attach to. */
  readonly attach?: string;
  /** Name or module path of a dissemination strategy that replaces the strategy in the network file. */
  readonly strategy?: string | undefined;
  /** Dissemination strategies to compare. All runs are repeated for each strategy. */
  readonly compare?: readonly string[] | undefined;
  /** Unparsed --set overrides, each in the form NAME=VALUE. */
  readonly set?: readonly string[] | undefined;
  /** Whether to run external programs in a sandbox. */
  readonly sandbox?: boolean;
}

/** Formats the scenario options for a command line, with a space before each option. */
export function formatScenarioFlags(flags: ScenarioFlags): string {
  const { engine, attach, compare, strategy, set, sandbox } = flags;
  return (
    formatOptions({ engine, attach, compare: compare?.join(), strategy, set }) +
    formatProgramFlags(flags) +
    formatOptions({ sandbox })
  );
}

/** Converts a network name to a string that is safe to use in a file name. */
export function toFileName(name: string): string {
  return name.replaceAll(/[^\w.-]+/g, '_');
}

/** The options of `peerster network run`. */
export interface RunFlags extends ScenarioFlags {
  readonly seed?: number | undefined;
  readonly runs: number;
  readonly repeat?: number;
  readonly pcap?: string;
  readonly json?: boolean;
  readonly junit?: string;
  readonly deliveries?: string;
  readonly customMetrics?: string;
  readonly html?: string;
  readonly digest?: boolean;
  readonly invariants?: boolean;
}

/** The options of `peerster network run` after defaults from the network file and --repeat have been applied. */
export interface ResolvedRunFlags extends RunFlags {
  readonly engine: EngineKind;
  /** Seed of the first run. */
  readonly seed: number;
  readonly sameSeed: boolean;
}

/**
 * Fills in the engine and the seed from the network file, and converts --repeat to a number of runs.
 *
 * @throws UsageError if options conflict or the network has too many nodes for the engine.
 */
export function resolveRunFlags(flags: RunFlags, scenario: Scenario): ResolvedRunFlags {
  const { engine = scenario.engine, seed = scenario.seed ?? 1, runs, repeat } = flags;
  const sizeError = nodeCountProblem(engine, scenario.nodes.length);
  if (sizeError !== undefined) throw new UsageError(sizeError);
  if (flags.customMetrics !== undefined && engine !== 'emulated' && engine !== 'local')
    throw new UsageError(`--custom-metrics requires the emulated or local engine, not ${engine}`);
  const resolved = { ...flags, engine, seed };
  if (repeat === undefined) return { ...resolved, sameSeed: false };
  if (runs > 1)
    throw new UsageError(
      '--runs and --repeat are mutually exclusive: --runs uses a new seed for each run, and --repeat reuses one seed',
    );
  if (engine === 'emulated' && scenario.programs.length === 0)
    throw new UsageError(
      '--repeat has no effect because emulated runs are deterministic; use --runs, or set --engine to local or processes',
    );
  return { ...resolved, runs: repeat, sameSeed: true };
}

/** Formats the command line that reproduces all runs. */
export function formatCommand(file: string, flags: ResolvedRunFlags): string {
  const { seed, runs, sameSeed, invariants } = flags;
  const options = formatOptions({ seed, [sameSeed ? 'repeat' : 'runs']: runs, invariants });
  return `peerster network run ${formatShellWord(file)}${options}${formatScenarioFlags(flags)}`;
}

/**
 * Formats the command line that reproduces the run with the given seed. --repeat is preserved because a
 * nondeterministic failure may appear only in some repetitions.
 */
export function formatRunCommand(
  file: string,
  seed: number,
  flags: ScenarioFlags & Pick<RunFlags, 'invariants' | 'repeat'>,
): string {
  const { invariants, repeat } = flags;
  return `peerster network run ${formatShellWord(file)} --seed ${seed}${formatScenarioFlags(flags)}${formatOptions({ invariants, repeat })}`;
}

/** Adds an instruction to a command that reproduces a failure. `file` is `-` if the network file was standard input. */
export function toReproduction(file: string, command: string): Reproduction {
  const action = file === '-' ? 'pass the same standard input to' : 'run';
  return { instruction: `to reproduce the first failure, ${action}`, command };
}
