// The "Peers and routes" panel of the node view.

import { useSignal } from '@preact/signals';
import { readAll } from '../../../clients/typescript/src/values.js';
import { type Peer, PeerDialect, PeerReachability, type Route } from '../../gen/web/peerster/v1/node_pb.js';
import { CommandButton, CommandError, CommandForm, Table, TextField } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { formatAge } from '../ui/text.js';
import type { NodeSession } from './node-session.js';

/** Polling interval for the peer list, in milliseconds. */
const POLL_INTERVAL_MS = 2_000;
/** Maximum number of peers to display. */
const MAX_DISPLAYED_PEERS = 200;

const DIALECTS: Readonly<Record<PeerDialect, string>> = {
  [PeerDialect.UNSPECIFIED]: '',
  [PeerDialect.COURSE]: 'course',
  [PeerDialect.REFERENCE]: 'reference',
  [PeerDialect.PEERSTER]: 'peerster',
};

const REACHABILITIES: Readonly<Record<PeerReachability, string>> = {
  [PeerReachability.UNSPECIFIED]: '',
  [PeerReachability.REACHABLE]: 'reachable',
  [PeerReachability.UNREACHABLE]: 'unreachable',
  [PeerReachability.UNKNOWN]: 'unknown',
};

/** Panel that lists a node's peers and routes, and lets the user add and remove peers. */
export function PeersPanel({ session, routes }: { readonly session: NodeSession; readonly routes: readonly Route[] }) {
  const { client, names } = session;
  const list = usePoll(
    async (signal) => {
      const peers = await readAll((page) => client.listPeers(page, { signal }), 'peers');
      names.resolve(peers.map(({ address }) => address));
      return peers;
    },
    POLL_INTERVAL_MS,
    client,
  );
  const peers = list.response.value;
  return (
    <>
      <AddPeer session={session} onAdded={() => list.refresh()} />
      <CommandError of={list} />
      {peers?.length === 0 && (
        <p class="quiet">No peers yet. Add a peer, or wait for another node to contact this one.</p>
      )}
      {peers !== undefined && peers.length > 0 && (
        <Table
          columns={['Peer', 'Name', 'Reachability', 'Type', 'Last seen', 'Dialect']}
          hasActions
          more={peers.length - MAX_DISPLAYED_PEERS}
        >
          {peers.slice(0, MAX_DISPLAYED_PEERS).map((peer) => (
            <PeerRow key={peer.address} session={session} peer={peer} onRemoved={() => list.refresh()} />
          ))}
        </Table>
      )}
      <RouteTable session={session} routes={routes} />
    </>
  );
}

function PeerRow({
  session,
  peer,
  onRemoved,
}: {
  readonly session: NodeSession;
  readonly peer: Peer;
  readonly onRemoved: () => void;
}) {
  const { address, name, reachability, configured, lastHeardTime, dialect } = peer;
  const remove = (): Promise<void> => session.client.removePeer({ address }).then(onRemoved);
  return (
    <tr>
      <th scope="row">{session.names.nameOf(address)}</th>
      <td dir="auto">{name}</td>
      <td>{REACHABILITIES[reachability]}</td>
      <td>{configured ? 'configured' : 'discovered'}</td>
      <td>{lastHeardTime === undefined ? 'never' : formatAge(lastHeardTime)}</td>
      <td>{DIALECTS[dialect]}</td>
      <td>
        <CommandButton onCommand={remove} title="The peer will be rediscovered if it sends another packet">
          Remove
        </CommandButton>
      </td>
    </tr>
  );
}

/** Form that adds a peer by its address. */
function AddPeer({
  session: { client, name },
  onAdded,
}: {
  readonly session: NodeSession;
  readonly onAdded: () => void;
}) {
  const address = useSignal('');
  const note = useSignal('');
  const add = async (): Promise<void> => {
    note.value = '';
    const { peer } = await client.addPeer({ address: address.value.trim() });
    if (peer === undefined) note.value = 'A node cannot add its own address as a peer.';
    else address.value = '';
    onAdded();
  };
  return (
    <>
      <CommandForm class="line" label="Add" onCommand={add}>
        <TextField
          label="Add a peer"
          text={address}
          required
          placeholder={name === undefined ? '127.0.0.1:5001' : '127.0.0.1:5001 or a node name'}
        />
      </CommandForm>
      {note.value !== '' && <p role="status">{note.value}</p>}
    </>
  );
}

/** Maximum number of routes to display. */
const MAX_DISPLAYED_ROUTES = 200;

/** Displays the routing table, with the next hop for each destination. */
function RouteTable({
  session: { names, inbox },
  routes,
}: {
  readonly session: NodeSession;
  readonly routes: readonly Route[];
}) {
  if (routes.length === 0) return <p class="quiet">No routes yet. Routes are learned from incoming messages.</p>;
  return (
    <Table
      caption="Routes"
      columns={['Destination', 'Next hop', 'Latest message']}
      more={routes.length - MAX_DISPLAYED_ROUTES}
    >
      {routes.slice(0, MAX_DISPLAYED_ROUTES).map(({ destination, nextHop, rumorId }) => (
        <tr key={destination}>
          <td>
            <button
              type="button"
              class="plain"
              dir="auto"
              title={`Send a message to ${destination}`}
              onClick={() => (inbox.selectedPartner.value = destination)}
            >
              {destination}
            </button>
          </td>
          <td>{names.nameOf(nextHop)}</td>
          <td>{rumorId > 0 ? `#${rumorId}` : ''}</td>
        </tr>
      ))}
    </Table>
  );
}
