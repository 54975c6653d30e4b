// The options and help of `peerster network up`. The implementation is loaded only when the command runs.

import { InvalidArgumentError } from 'commander';
import { ENGINE_KINDS } from '../../../testbed/scenario/scenario-node.js';
import type { Io } from '../../io.js';
import { Option, type Parser } from '../../parser/declarations.js';
import { ShortHelpParser } from '../../parser/short-help.js';
import { integerParser, parseTimeLimit } from '../../parser/values.js';
import { addProgramOptions } from '../../programs/options.js';
import {
  attachOption,
  clusterOptions,
  DEFAULT_PORTS,
  delayOption,
  lossOption,
  seedOption,
  strategyOption,
  TOPOLOGIES_HELP,
  topologyOption,
} from '../options.js';
import type { UpFlags } from './up.js';

/**
 * Maximum number of nodes for `network up`. By default, each node has its own sockets and gRPC server on this machine.
 */
const MAX_UP_NODES = 300;

const UP_EXAMPLES = `
Examples:
  peerster network up
  peerster network up --once
  peerster network up --nodes 20 --topology regular:4 --delay 20-50 --loss 0.1
  peerster network up --nodes 5 --topology line --ui-port 12000 --plain
  peerster network up --engine emulated --nodes 50 --topology regular:4
  peerster network up --nodes 12 --join n1 --encrypted

${TOPOLOGIES_HELP}

Exit status: 0 after the demo (--once) or Ctrl-C; 1 if a message is not
delivered in time or the network fails to start; 2 for a usage error.`;

function parseNodeCount(text: string): number {
  if (/^\d+$/.test(text) && Number(text) > MAX_UP_NODES) {
    throw new InvalidArgumentError(
      `must be an integer between 2 and ${MAX_UP_NODES} because each node opens real sockets. To emulate a larger network, set "nodes: ${text}" in a network file and use "peerster network run"`,
    );
  }
  return integerParser(2, MAX_UP_NODES)(text);
}

/** Creates the parser for `peerster network up`. */
export function upParser(io: Io): Parser {
  const commonOptions = ['--nodes', '--topology', '--delay', '--loss', '--engine', '--once', '--plain', '--ui-port'];
  const parser = new ShortHelpParser('up', commonOptions)
    .summary('start a network, run a demo, and keep it running')
    .description(
      'Starts a network and runs a demo in which messages spread, the network is partitioned, and the partition heals. ' +
        'The nodes then keep running until you press Ctrl-C. By default, they run in this process on real sockets, each with its own UIPort. ' +
        'You can control the network through its API at any time (see docs/guides/control-networks.md).',
    )
    .option('--once', 'run the demo at full speed with plain text output, then exit')
    .option(
      '--plain',
      'print plain text instead of the live display (automatic if NO_COLOR is set or output is not a terminal)',
    )
    .addOption(
      new Option(
        '--timeout <seconds>',
        'time limit for a message to reach all nodes, in seconds or with a unit such as 2min',
      )
        .argParser(parseTimeLimit)
        .default(30)
        .overridable(),
    )
    .optionsGroup('Network options:')
    .addOption(new Option('--nodes <number>', 'number of nodes').argParser(parseNodeCount).default(10).overridable())
    .addOption(topologyOption('ring'))
    .addOption(delayOption('100-300', '100-300; 0 with --once'))
    .addOption(lossOption())
    .addOption(seedOption())
    .addOption(strategyOption(' (default: tree, or mongering in the course mode)'))
    .addOption(
      new Option(
        '--engine <name>',
        'engine that runs the nodes; defaults to processes with --node, attached with --attach, and local otherwise',
      ).choices(ENGINE_KINDS),
    )
    .addOption(
      attachOption(
        'attach to the running nodes listed in this file; use --nodes to choose how many (see docs/guides/attached-nodes.md)',
      ).excludes('--engine', '--node', '--ui-port'),
    );
  for (const option of clusterOptions()) parser.addOption(option);
  parser
    .optionsGroup('Port options:')
    .addOption(
      new Option(
        '--port <port>',
        `port for the network API and the web UI; 0 picks a free port (default: ${DEFAULT_PORTS.apiPort}, or a free port if it is in use)`,
      )
        .argParser(integerParser(0, 65_535))
        .overridable(),
    )
    .addOption(
      new Option(
        '--ui-port <port>',
        `first of the consecutive UIPorts to assign to the nodes, or 0 to pick free ports; requires the local engine (default: ${DEFAULT_PORTS.uiPort} if available)`,
      )
        .argParser(integerParser(0, 65_535))
        .overridable(),
    );
  return addProgramOptions(parser)
    .addHelpText('after', UP_EXAMPLES)
    .action(async (flags: UpFlags) => (await import('./up.js')).runUp(flags, io));
}
