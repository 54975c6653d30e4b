// The top-level view of a single node, which is either a standalone node or a node in a network.

import { useEffect, useMemo } from 'preact/hooks';
import { readAll } from '../../../clients/typescript/src/values.js';
import type { Node, Route } from '../../gen/web/peerster/v1/node_pb.js';
import { NodeMemory, NodeState } from '../../gen/web/peerster/v1alpha/network_pb.js';
import type { Api, NodeRef } from '../api/api.js';
import { RecentCalls } from '../calls/calls.js';
import { CommandButton, ConfirmButton, ConnectionBanner, CopyButton, Details } from '../ui/controls.js';
import { usePoll, useTitle } from '../ui/hooks.js';
import { formatAge } from '../ui/text.js';
import { FilesPanel } from './files-panel.js';
import { MessagesPanel } from './messages-panel.js';
import { NodeSession } from './node-session.js';
import { OutputPanel } from './output-panel.js';
import { PeersPanel } from './peers-panel.js';

/** Polling interval for the node's info and routes, in milliseconds. */
const POLL_INTERVAL_MS = 2_000;

/** Displays a node's conversations, files, peers and output. `name` is undefined for a standalone node. */
export function NodeView({ api, name }: { readonly api: Api; readonly name: NodeRef | undefined }) {
  const session = useMemo(() => new NodeSession(api, name), [api, name?.network, name?.node]);
  useEffect(() => () => session.close(), [session]);
  const { client, watcher } = session;
  const info = usePoll((signal) => client.getNode({}, { signal }), POLL_INTERVAL_MS, client).response.value?.node;
  const routes = usePoll((signal) => readRoutes(session, signal), POLL_INTERVAL_MS, client).response.value;
  useUnreadTitle(session, info?.name);
  return (
    <div class="node">
      <div class="node-top">
        <ConnectionBanner of={watcher} hasNetworks={name !== undefined} />
        {name !== undefined && watcher.state.value.kind === 'lost' && <RestartButtons api={api} name={name} />}
        <NodeHeader session={session} info={info} />
      </div>
      {session.isLoaded.value && routes !== undefined && <NodePanels session={session} routes={routes} />}
    </div>
  );
}

function NodePanels({ session, routes }: { readonly session: NodeSession; readonly routes: readonly Route[] }) {
  const { name } = session;
  return (
    <>
      <MessagesPanel session={session} routes={routes} />
      <div class="parts">
        <Details title={<h2>Files</h2>} isOpen={isWide()}>
          <FilesPanel session={session} />
        </Details>
        <Details title={<h2>Peers and routes</h2>} isOpen={isWide()}>
          <PeersPanel session={session} routes={routes} />
        </Details>
        {name !== undefined && (
          <Details title={<h2>Output</h2>}>
            <OutputPanel session={session} name={name} />
          </Details>
        )}
        <RecentCalls />
      </div>
    </>
  );
}

/** Fetches the routing table and starts resolving the names of the next hops. */
async function readRoutes({ client, names }: NodeSession, signal: AbortSignal): Promise<readonly Route[]> {
  const routes = await readAll((page) => client.listRoutes(page, { signal }), 'routes');
  names.resolve(routes.map(({ nextHop }) => nextHop));
  return routes;
}

/** Reports whether the window is wide enough to display the panels beside the messages. */
function isWide(): boolean {
  return matchMedia('(min-width: 60rem)').matches;
}

/** Sets the document title to the node's name and its number of unread messages. */
function useUnreadTitle({ inbox, name }: NodeSession, ownName = ''): void {
  void inbox.changes.version.value;
  const { unread } = inbox;
  const count = unread > 99 ? '99+' : unread;
  useTitle(unread > 0 ? `(${count})` : '', name?.node ?? ownName);
}

/** Displays the node's name and properties, plus actions for a standalone node. `info` is undefined while loading. */
function NodeHeader({ session, info }: { readonly session: NodeSession; readonly info: Node | undefined }) {
  const { name } = session;
  return (
    <div class="node-header">
      <h1>
        <bdi>{name?.node ?? info?.name ?? 'Node'}</bdi>
      </h1>
      {info && <NodeProperties info={info} />}
      {name === undefined && info && <StartCommand info={info} />}
      {name === undefined && (
        <ConfirmButton
          question="Shut down this node? This page will stop working."
          confirmLabel="Shut down"
          onCommand={() => session.shutDown()}
        >
          Shut down
        </ConfirmButton>
      )}
    </div>
  );
}

function NodeProperties({ info }: { readonly info: Node }) {
  const { cluster, gossipAddress, uiAddress, startTime, strategy, version } = info;
  return (
    <dl class="properties">
      {!gossipAddress.startsWith('virtual:') && <Address label="Gossip address" address={gossipAddress} />}
      {uiAddress !== '' && <Address label="API" address={uiAddress} />}
      {cluster !== '' && (
        <div>
          <dt>Cluster</dt>
          <dd>{cluster}</dd>
        </div>
      )}
      {startTime && (
        <div>
          <dt>Started</dt>
          <dd>{formatAge(startTime)}</dd>
        </div>
      )}
      <div>
        <dt>Version</dt>
        <dd>
          {version}
          {strategy === 'simple' && ', simple mode'}
        </dd>
      </div>
    </dl>
  );
}

function Address({ label, address }: { readonly label: string; readonly address: string }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>
        <code>{address}</code> <CopyButton text={address} what={`the address ${address}`} />
      </dd>
    </div>
  );
}

/** Displays a shell command that starts another node in the same mode, with this node as its peer. */
function StartCommand({ info: { cluster, gossipAddress, strategy } }: { readonly info: Node }) {
  const mode = (cluster === '' ? '' : ` -cluster=${cluster}`) + (strategy === 'simple' ? ' -simple' : '');
  const command = `peerster node -UIPort=0 -GUIPort=0 -gossipAddr=127.0.0.1:0 -peers=${gossipAddress}${mode}`;
  return (
    <details class="start-command">
      <summary>Start a neighbor</summary>
      <p>
        Run this command in a terminal on the same machine: <code>{command}</code>{' '}
        <CopyButton text={command} what="the command" />
      </p>
    </details>
  );
}

/** Polling interval for the state of an unresponsive node, in milliseconds. */
const STATE_POLL_INTERVAL_MS = 2_000;

/** Buttons that resume a paused node or restart a crashed node. Displayed when a node in a network stops responding. */
function RestartButtons({ api: { networks }, name: { network, node } }: { readonly api: Api; readonly name: NodeRef }) {
  const { response } = usePoll(
    (signal) => networks.getNetwork({ network }, { signal }),
    STATE_POLL_INTERVAL_MS,
    `${network}/${node}`,
  );
  const state = response.value?.nodes.find(({ name }) => name === node)?.state;
  const request = { network, nodes: { names: [node] } };
  if (state === NodeState.PAUSED)
    return (
      <p>
        <CommandButton onCommand={() => networks.resumeNodes(request)}>Resume {node}</CommandButton>
      </p>
    );
  if (state !== NodeState.DOWN) return null;
  return (
    <p>
      <CommandButton onCommand={() => networks.restartNodes({ ...request, memory: NodeMemory.KEPT })}>
        Restart with saved state
      </CommandButton>{' '}
      <CommandButton onCommand={() => networks.restartNodes({ ...request, memory: NodeMemory.LOST })}>
        Restart without state
      </CommandButton>
    </p>
  );
}
