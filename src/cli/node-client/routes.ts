// `peerster routes`: shows a node's routing table.

import { Route } from '../../gen/peerster/v1/node.js';
import {
  findPausedClockHint,
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import type { Io } from '../io.js';
import { formatJsonMessage, printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';

const NO_ROUTES_HINT =
  'no routes yet; to learn a route to another node, send it a private message or publish a message on that node';

const ROUTES_EXAMPLES = ['peerster routes', 'peerster routes --address 127.0.0.1:10001 --json'];

/** The `peerster routes` command. */
export const routesCommand = commanderCommand((io) =>
  nodeClientParser('routes', "Shows a node's routing table: each known destination and its next hop.", ROUTES_EXAMPLES)
    .option(...JSON_OPTION)
    .action((flags: NodeClientFlags) => listRoutes(flags, io)),
);

async function listRoutes({ json, ...to }: NodeClientFlags, io: Io): Promise<void> {
  const routes = await withNodeConnection(to, (node) => node.routes());
  const rows = routes.map(({ destination, nextHop, rumorId }) => [
    destination,
    nextHop,
    rumorId === 0 ? '-' : String(rumorId),
  ]);
  if (json) return io.out(routes.map((route) => formatJsonMessage(Route, route)).join(''));
  const hint = rows.length === 0 ? await findPausedClockHint(to, 'routes') : undefined;
  await printList(['DESTINATION', 'NEXT HOP', 'RUMOR ID'], rows, hint ?? NO_ROUTES_HINT, io);
}
