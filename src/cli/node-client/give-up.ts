// `peerster give-up`: gives up the pending private messages to one node.

import { escapeName } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { type NodeClientFlags, nodeClientParser, withNodeConnection } from '../connection/node-connection.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument } from '../parser/declarations.js';

const MAX_LISTED_NAMES = 20;

/** The `peerster give-up NODE` command. */
export const giveUpCommand = commanderCommand((io) =>
  nodeClientParser(
    'give-up',
    'Gives up all pending private messages to a node that will not return, or whose path cannot carry one of them. A given-up message may still arrive, out of order.',
    ['peerster give-up bob'],
  )
    .addArgument(new Argument('<node>', 'the destination of the messages').nonEmpty().completes('nodes'))
    .action(async (destination: string, flags: NodeClientFlags) => {
      const { messageCount, pendingDestinations } = await withNodeConnection(flags, ({ rpc }) =>
        rpc.giveUpMessages({ destination }),
      );
      io.out(`gave up ${formatCount(messageCount, 'private message')} to ${escapeName(destination)}\n`);
      if (messageCount > 0 || pendingDestinations.length === 0) return;
      const names = pendingDestinations.slice(0, MAX_LISTED_NAMES).map((name) => escapeName(name));
      const rest = pendingDestinations.length - names.length;
      io.err(`peerster give-up: messages are pending for ${names.join(', ')}${rest > 0 ? ` and ${rest} more` : ''}\n`);
    }),
);
