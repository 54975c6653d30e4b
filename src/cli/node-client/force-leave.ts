// `peerster force-leave`: retires a failed member of a cluster.

import { escapeName } from '../../text/escape.js';
import { type NodeClientFlags, nodeClientParser, withNodeConnection } from '../connection/node-connection.js';
import { commanderCommand } from '../parser/commander-command.js';

/** The `peerster force-leave NAME` command. */
export const forceLeaveCommand = commanderCommand((io) =>
  nodeClientParser(
    'force-leave',
    'Retires a failed member: all members report it as left and stop dialing its address. A member that is in fact running becomes alive again when it reconnects.',
    ['peerster force-leave bob'],
  )
    .argument('<name>', 'name of the failed member')
    .action(async (name: string, flags: NodeClientFlags) => {
      await withNodeConnection(flags, (node) => node.forceLeave(name));
      io.out(`forced ${escapeName(name)} to leave\n`);
    }),
);
