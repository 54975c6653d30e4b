// `peerster peers`: lists, adds or removes a node's peers.

import { enumToString } from '../../api/messages/enums.js';
import { Peer, PeerDialect, PeerReachability } from '../../gen/peerster/v1/node.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import type { Io } from '../io.js';
import { formatAge, formatJsonMessage, printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument } from '../parser/declarations.js';

const PEERS_EXAMPLES = [
  'peerster peers',
  'peerster peers add 127.0.0.1:5001',
  'peerster peers remove 127.0.0.1:5001 --address 127.0.0.1:10001',
];

/** The `peerster peers [list|add|remove]` command. */
export const peersCommand = commanderCommand((io) =>
  nodeClientParser('peers', "Lists, adds or removes a node's peers.", PEERS_EXAMPLES)
    .addArgument(new Argument('[action]', 'action to perform').choices(['list', 'add', 'remove']).default('list'))
    .argument('[peer]', 'gossip address (HOST:PORT) of the peer to add or remove')
    .option(...JSON_OPTION)
    .action((action: string, peer: string | undefined, flags: NodeClientFlags, parser) => {
      if (action === 'list' && peer === undefined) return listPeers(flags, io);
      if (action === 'add' && peer !== undefined) return addPeer(peer, flags, io);
      if (action === 'remove' && peer !== undefined) return removePeer(peer, flags, io);
      return parser.error(
        `invalid arguments "${[action, peer].join(' ').trim()}": expected list, add ADDRESS or remove ADDRESS`,
      );
    }),
);

const NO_PEERS_HINT = 'no peers yet; add one with "peerster peers add HOST:PORT"';

async function listPeers({ json, ...to }: NodeClientFlags, io: Io): Promise<void> {
  const peers = await withNodeConnection(to, (node) => node.peers());
  if (json) io.out(peers.map((peer) => formatJsonMessage(Peer, peer)).join(''));
  else
    await printList(
      ['ADDRESS', 'NAME', 'REACHABILITY', 'SOURCE', 'LAST HEARD', 'DIALECT'],
      peers.map(peerCells),
      NO_PEERS_HINT,
      io,
    );
}

async function addPeer(peer: string, { json, ...to }: NodeClientFlags, io: Io): Promise<void> {
  const added = await withNodeConnection(to, (node) => node.addPeer(peer));
  io.out(json ? formatJsonMessage(Peer, added) : `added ${added.address}\n`);
}

/** Removes a peer. Like RemovePeer, the command succeeds for an unknown peer, so that a script can repeat it. */
async function removePeer(peer: string, { json, ...to }: NodeClientFlags, io: Io): Promise<void> {
  const wasPeer = await withNodeConnection(to, async (node) => {
    const before = await node.peers();
    await node.removePeer(peer);
    if (before.some(({ address, name }) => peer === address || peer === name)) return true;
    // The argument may be a host name, which only the node can resolve, so check whether the list of peers has changed.
    // A removed peer that is still running may already be listed again, but no longer as a configured peer.
    const after = new Map((await node.peers()).map(({ address, configured }) => [address, configured]));
    return before.some(({ address, configured }) => after.get(address) !== configured);
  });
  if (!json) io.out(wasPeer ? `removed ${peer}\n` : `${peer} was not a peer; run "peerster peers" to list the peers\n`);
}

function peerCells({ address, name, reachability, configured, lastHeardTime, dialect }: Peer): string[] {
  const shownDialect = dialect === PeerDialect.PEER_DIALECT_UNSPECIFIED ? '-' : enumToString(PeerDialect, dialect);
  return [
    address,
    name || '-',
    enumToString(PeerReachability, reachability),
    configured ? 'configured' : 'discovered',
    formatAge(lastHeardTime),
    shownDialect,
  ];
}
