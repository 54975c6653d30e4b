// `peerster join`: joins a running node to a cluster.

import { JoinResponse } from '../../gen/peerster/v1/node.js';
import { escapeName } from '../../text/escape.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import { formatJsonMessage } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Option } from '../parser/declarations.js';
import { parseTimeLimit } from '../parser/values.js';

const JOIN_EXAMPLES = [
  'peerster join 10.0.0.7:5000',
  'peerster join seeds.example.org:5000 10.0.0.8:5000 --timeout 30s',
];

/** The `peerster join SEED...` command. */
export const joinCommand = commanderCommand((io) =>
  nodeClientParser(
    'join',
    'Joins a running node to a cluster through any of its members. Succeeds as soon as one of them has responded.',
    JOIN_EXAMPLES,
  )
    .argument('<seed...>', 'gossip address (HOST:PORT) of a member')
    .option(...JSON_OPTION)
    .addOption(
      new Option(
        '--timeout <duration>',
        'maximum time to wait for a response (default: 10s or three failure detection times, whichever is longer)',
      )
        .argParser(parseTimeLimit)
        .overridable(),
    )
    .action(async (seedAddresses: string[], flags: NodeClientFlags & { readonly timeout?: number }) => {
      const options = flags.timeout === undefined ? {} : { timeout: flags.timeout * 1_000 };
      const reached = await withNodeConnection(flags, (node) => node.join(seedAddresses, options));
      if (flags.json) io.out(formatJsonMessage(JoinResponse, { reachedAddresses: [...reached] }));
      else if (reached.length === 0) io.out('nothing to join: all addresses belong to this node\n');
      else io.out(`joined through ${escapeName(reached.join(', '))}\n`);
    }),
);
