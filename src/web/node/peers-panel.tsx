// A node's peers: a summary for the overview, and the Peers tab with the peers and the routing table.

import { useSignal } from '@preact/signals';
import { Cable, CircleHelp, Plus, Power, Signpost } from 'lucide-preact';
import { type Node, type Peer, PeerDialect, PeerReachability } from '../../gen/web/peerster/v1/node_pb.js';
import { Badge, Card, EmptyState, FlagText } from '../ui/components.js';
import {
  CommandButton,
  CommandForm,
  CopyButton,
  matchesFilter,
  SearchField,
  Table,
  TextField,
} from '../ui/controls.js';
import { formatAge, formatMessageId, shortenName } from '../ui/text.js';
import { isVirtualAddress, type NodeSession, type PanelProps } from './node-session.js';
import { ageOf, compareNames } from './status.js';

/** Maximum number of peers in the summary. */
const MAX_SUMMARY_PEERS = 5;
/** Maximum number of rows in the tables of peers and routes. */
const MAX_DISPLAYED_ROWS = 200;

const DIALECTS: Readonly<Record<PeerDialect, string>> = {
  [PeerDialect.UNSPECIFIED]: '–',
  [PeerDialect.COURSE]: 'Course',
  [PeerDialect.REFERENCE]: 'Reference',
  [PeerDialect.PEERSTER]: 'Peerster',
};

/** Card with the first few peers, starting with those that are unreachable. */
export function PeersSummary({ session, status: { peers }, onOpen }: PanelProps & { readonly onOpen: () => void }) {
  const isUnreachable = ({ reachability }: Peer): number => Number(reachability === PeerReachability.UNREACHABLE);
  const listed = peers.toSorted((a, b) => isUnreachable(b) - isUnreachable(a)).slice(0, MAX_SUMMARY_PEERS);
  const label = peers.length === 0 && session.canWrite ? 'Add' : 'View all';
  const open = (
    <button type="button" class="plain" aria-label={`${label} peers`} onClick={onOpen}>
      {label}
    </button>
  );
  return (
    <Card title="Peers" icon={Cable} actions={open}>
      {peers.length === 0 ? (
        <p class="quiet">No peers yet, so messages stay on this node.</p>
      ) : (
        <ul class="node-items">
          {listed.map((peer) => (
            <li key={peer.address}>
              <bdi>{shortenName(session.names.nameOf(peer.address))}</bdi>
              <Reachability peer={peer} />
            </li>
          ))}
        </ul>
      )}
    </Card>
  );
}

interface PeersPanelProps extends PanelProps {
  /** Called when the user selects a destination to send a message to. */
  readonly onChat: (destination: string) => void;
}

/** The Peers tab, which lists a node's peers and routes and lets the user add and remove peers. */
export function PeersPanel({ session, status, onChat }: PeersPanelProps) {
  const { peers, info } = status;
  return (
    <div class="node-split">
      <div class="node-column">
        <Card title="Peers" icon={Cable}>
          {peers.length === 0 ? (
            <EmptyState icon={Cable} title="No peers yet">
              Add a peer, or wait for another node to contact this one.
            </EmptyState>
          ) : (
            <Table
              columns={['Peer', 'Reachability', 'Last heard', 'Type', 'Dialect']}
              hasActions={session.canWrite}
              more={peers.length - MAX_DISPLAYED_ROWS}
            >
              {peers.slice(0, MAX_DISPLAYED_ROWS).map((peer) => (
                <PeerRow key={peer.address} session={session} status={status} peer={peer} />
              ))}
            </Table>
          )}
        </Card>
        {session.canWrite && (
          <Card title="Connect to another node" icon={Plus}>
            <AddPeer session={session} />
            {session.name === undefined && <StartCommand info={info} />}
          </Card>
        )}
      </div>
      <RouteTable session={session} status={status} onChat={onChat} />
    </div>
  );
}

function PeerRow({ session, status: { info }, peer }: PanelProps & { readonly peer: Peer }) {
  const { address, configured, lastHeardTime, dialect } = peer;
  const name = session.names.nameOf(address);
  const remove = (): Promise<void> => session.client.removePeer({ address }).then(() => session.refresh());
  return (
    <tr>
      <th scope="row">
        <bdi>{name}</bdi> {name !== address && !isVirtualAddress(address) && <span class="node-note">{address}</span>}
      </th>
      <td>
        <Reachability peer={peer} />
      </td>
      <td data-label="Last heard">{lastHeardTime === undefined ? 'never' : formatAge(ageOf(lastHeardTime, info))}</td>
      <td>{configured ? 'Configured' : 'Discovered'}</td>
      <td data-label="Dialect">{DIALECTS[dialect]}</td>
      {session.canWrite && (
        <td class="numeric">
          <CommandButton
            class="ghost small"
            onCommand={remove}
            title="The peer will be rediscovered if it sends another packet"
          >
            Remove
          </CommandButton>
        </td>
      )}
    </tr>
  );
}

function Reachability({ peer: { reachability, stopped } }: { readonly peer: Peer }) {
  if (stopped) return <Badge icon={Power}>Stopped</Badge>;
  if (reachability === PeerReachability.REACHABLE) return <Badge tone="good">Reachable</Badge>;
  if (reachability === PeerReachability.UNREACHABLE) return <Badge tone="bad">Unreachable</Badge>;
  return <Badge icon={CircleHelp}>Unknown</Badge>;
}

/** Form that adds a peer by its address. */
function AddPeer({ session }: { readonly session: NodeSession }) {
  const address = useSignal('');
  const add = async (): Promise<void> => {
    await session.client.addPeer({ address: address.value.trim() });
    address.value = '';
    await session.refresh();
  };
  return (
    <CommandForm class="line" label="Add" onCommand={add}>
      <TextField
        label="Add a peer"
        text={address}
        required
        placeholder={session.name === undefined ? '127.0.0.1:5001' : 'Node name'}
      />
    </CommandForm>
  );
}

/** Displays a shell command that starts another node in the same mode and connects it to this node. */
function StartCommand({
  info: { course, cluster, gossipAddress, strategy, membership, encrypted },
}: {
  readonly info: Node;
}) {
  const command = [
    'peerster node --ui-port=0 --gui-port=0 --gossip-addr=127.0.0.1:0',
    `${membership ? '--join' : '--peers'}=${gossipAddress}`,
    course && '--course',
    cluster !== '' && `--cluster=${cluster}`,
    encrypted && '--cluster-key=KEY_FILE',
    strategy === 'simple' && '--simple',
  ]
    .filter(Boolean)
    .join(' ');
  return (
    <>
      <p class="quiet">Or start a neighbor in a terminal on the same machine:</p>
      <p class="start-command">
        <code>
          <FlagText text={command} />
        </code>{' '}
        <CopyButton text={command} what="the command" isCompact />
      </p>
    </>
  );
}

/** Displays the routing table, with the next hop for each destination. */
function RouteTable({ session: { names }, status: { routes }, onChat }: PeersPanelProps) {
  const filter = useSignal('');
  const found = routes
    .filter(({ destination }) => matchesFilter(destination, filter.value))
    .sort((a, b) => compareNames(a.destination, b.destination));
  if (routes.length === 0)
    return (
      <Card title="Routes" icon={Signpost}>
        <EmptyState icon={Signpost} title="No routes yet">
          Routes are learned from incoming messages.
        </EmptyState>
      </Card>
    );
  return (
    <Card title="Routes" icon={Signpost} actions={<SearchField label="Filter routes" text={filter} />}>
      <Table columns={['Destination', 'Next hop', 'Learned from']} more={found.length - MAX_DISPLAYED_ROWS}>
        {found.slice(0, MAX_DISPLAYED_ROWS).map(({ destination, nextHop, rumorId }) => (
          <tr key={destination}>
            <td>
              <button
                type="button"
                class="plain"
                aria-label={`Send a message to ${destination}`}
                title="Send a private message"
                onClick={() => onChat(destination)}
              >
                <bdi>{destination}</bdi>
              </button>
            </td>
            <td>
              <bdi>{names.nameOf(nextHop)}</bdi>
            </td>
            <td>{rumorId > 0 ? <code>{formatMessageId(destination, rumorId)}</code> : '–'}</td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}
