// Options shared by several `peerster network` subcommands. This module is loaded for every `--help` and every shell
// completion, so it must not import the code that runs networks.

import { resolve } from 'node:path';
import { BUILT_IN_STRATEGIES, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { checkStrategyName } from '../../node/option-checks.js';
import { mapStrategyPath } from '../../testbed/scenario/strategy-reference.js';
import { describeTopologies, TOPOLOGY_GENERATORS } from '../../testbed/scenario/topology/registry.js';
import { withUsageErrors } from '../io.js';
import { Option } from '../parser/declarations.js';
import { integerParser, parseDelayRange, parseFraction } from '../parser/values.js';

/** Default ports of a node and a network server. The client commands use these ports if --address is not set. */
export const DEFAULT_PORTS = { uiPort: 10_000, apiPort: 10_100 };

/** The help section that lists the available topologies. */
export const TOPOLOGIES_HELP = ['Topologies:', ...describeTopologies().map((line) => `  ${line}`)].join('\n');

export const listTopologies = (): string[] => Object.keys(TOPOLOGY_GENERATORS);
export const listStrategies = (): string[] => Object.keys(BUILT_IN_STRATEGIES);

export function topologyOption(defaultTopology: string): Option {
  return new Option(
    '--topology <topology>',
    'network topology, for example line, star or regular:4; "peerster help network up" lists all topologies',
  )
    .completes(listTopologies)
    .default(defaultTopology);
}

/**
 * Creates the --delay option.
 *
 * @param range Example range for the help.
 * @param defaultText The default value, as the help describes it.
 */
export function delayOption(range: string, defaultText = range): Option {
  return new Option(
    '--delay <ms>',
    `link delay in milliseconds, either fixed or a random range, for example 50 or ${range} (default: ${defaultText})`,
  )
    .overridable()
    .argParser(parseDelayRange);
}

export function lossOption(): Option {
  return new Option('--loss <fraction>', 'packet loss rate on each link, for example 0.2 or 20%')
    .overridable()
    .default(0)
    .argParser(parseFraction);
}

export function seedOption(): Option {
  return new Option('--seed <number>', 'random seed (default: chosen at random)')
    .overridable()
    .argParser(integerParser(0, Number.MAX_SAFE_INTEGER));
}

/** Creates the --seed option for commands that run a network file with consecutive seeds. */
export function firstSeedOption(): Option {
  return new Option(
    '--seed <number>',
    'random seed of the first run, incremented for each further run (default: from the network file, or 1)',
  )
    .overridable()
    .argParser(integerParser(0, Number.MAX_SAFE_INTEGER));
}

export const STRATEGY_HELP = 'dissemination strategy: tree, mongering, simple, or the path to a custom strategy module';

/** Creates the --strategy option, appending `helpSuffix` to its description. */
export function strategyOption(helpSuffix = ''): Option {
  return new Option('--strategy <strategy>', STRATEGY_HELP + helpSuffix)
    .completes(listStrategies)
    .argParser(parseStrategy);
}

/** Validates a strategy. Returns a built-in name unchanged, and makes the path of a custom strategy absolute. */
function parseStrategy(text: string): string {
  const strategy = withUsageErrors(() => checkStrategyName(text));
  return isStrategyName(strategy) ? strategy : mapStrategyPath(strategy, resolve);
}

/** The options that select the course mode, membership or encryption for a network without a network file. */
export interface ClusterFlags {
  readonly course?: boolean;
  readonly join?: readonly string[];
  readonly membership?: boolean;
  readonly encrypted?: boolean;
}

/** Creates the options of `ClusterFlags`. */
export function clusterOptions(): Option[] {
  return [
    new Option(
      '--join <seeds>',
      'start a self-organizing cluster whose nodes join through these nodes, for example n1 or n1,n2',
    )
      .repeatable((text) => text.split(',').map((name) => name.trim()))
      .conflicts('--topology'),
    new Option('--membership', 'keep member lists and detect failures over the links of the topology'),
    new Option('--encrypted', 'encrypt all datagrams with a cluster key').protective(),
    new Option(
      '--course',
      "use the EPFL course's packets and mongering; implied by external nodes and by the simple strategy",
    ).conflicts(['--join', '--membership', '--encrypted', '--cluster']),
  ];
}

export function overrideOption(): Option {
  return new Option(
    '--set <name=value>',
    'override a setting, link property or network file key, for example coin=0.8, loss=5% or topology=ring',
  )
    .setsOptions()
    .repeatable();
}

/** Returns the --attach option, whose meaning differs between commands. */
export function attachOption(description: string): Option {
  return new Option('--attach <file>', description).path().compatibleWith('--engine=attached');
}
