// The dashboard of a single node, which is either a standalone node or a node in a network.

import { batch, effect, type Signal, signal } from '@preact/signals';
import { Cable, FolderOpen, LayoutDashboard, Terminal, Users } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useMemo } from 'preact/hooks';
import { NodeMemory, NodeState } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { formatNumber } from '../../text/format.js';
import { type Api, listAllNodes, type NodeRef } from '../api/api.js';
import { RecentCalls } from '../calls/calls.js';
import { linkToTab, readPartner, redirect } from '../route.js';
import { Badge, Callout, ErrorState, FlagText, type Tab, Tabs } from '../ui/components.js';
import { CommandButton, ConnectionBanner, ConnectionPlaceholder } from '../ui/controls.js';
import { usePoll, useTitle } from '../ui/hooks.js';
import { asSentence } from '../ui/text.js';
import { FilesPanel } from './files-panel.js';
import { MembersPanel, MembersSummary } from './members-panel.js';
import { MessagesPanel } from './messages-panel.js';
import { NodeHeader } from './node-header.js';
import { NodeSession, type PanelProps } from './node-session.js';
import { OutputPanel } from './output-panel.js';
import { PeersPanel, PeersSummary } from './peers-panel.js';
import { findWarnings, type Warning } from './status.js';
import { TrafficCard, VersionVectorCard } from './traffic-panel.js';

/** Polling interval for the node's status, in milliseconds. */
const POLL_INTERVAL_MS = 2_000;

const TAB_IDS = ['overview', 'members', 'peers', 'files', 'output'] as const;
type TabId = (typeof TAB_IDS)[number];

interface NodeViewProps {
  readonly api: Api;
  readonly name: NodeRef | undefined;
  /** Returns whether an unfinished lesson forbids changes to the node. */
  readonly isLocked?: () => boolean;
}

/** Displays a node's health, messages, members, peers, files and output. `name` is undefined for a standalone node. */
export function NodeView({ api, name, isLocked }: NodeViewProps) {
  const session = useMemo(() => new NodeSession(api, name, isLocked), [api, name?.network, name?.node]);
  useEffect(() => () => session.close(), [session]);
  const { watcher, names } = session;
  const error = usePoll((stop) => session.refresh(stop), POLL_INTERVAL_MS, session).error.value;
  const status = session.status.value;
  const tab = usePlaceInUrl(session);
  useUnreadTitle(session, status?.info.name);
  const hasNetworks = name !== undefined;
  const { kind } = session.state.value;
  const restart = hasNetworks && kind === 'lost' && !session.isLocked() && <RestartButtons api={api} name={name} />;
  if (status === undefined && error !== '' && watcher.state.value.kind === 'live')
    return <ErrorState title="Cannot load the node">{asSentence(error)}</ErrorState>;
  if (status === undefined || !session.isLoaded.value)
    return (
      <div class="node-placeholder">
        <ConnectionPlaceholder of={session} what={name?.node ?? 'the node'} hasNetworks={hasNetworks} />
        {restart}
      </div>
    );
  // The status of a node that does not respond is out of date, so its warnings may no longer apply.
  const warnings =
    kind === 'live' ? findWarnings(status, (address) => names.nameOf(address), session.overduePartners) : [];
  const tabs = listTabs({ session, status });
  // The URL may name a tab that this node does not have.
  if (!tabs.some(({ id }) => id === tab.value))
    return <Redirect to={linkToTab(name, 'overview', session.inbox.selectedPartner.value)} />;
  const chatWith = (partner: string): void =>
    batch(() => {
      session.inbox.selectedPartner.value = partner;
      tab.value = 'overview';
    });
  return (
    <div class="node" data-stale={session.isStale}>
      <NodeHeader session={session} status={status} warnings={warnings} />
      <Tabs label="Node" tabs={tabs} selected={tab}>
        <div class="node-warnings">
          <ConnectionBanner of={session} hasNetworks={hasNetworks} />
          {restart}
          {warnings.map((warning, index) => (
            <WarningCallout key={index} warning={warning} tab={tab} />
          ))}
        </div>
        {tab.value === 'overview' && <Overview session={session} status={status} tab={tab} />}
        {tab.value === 'members' && <MembersPanel status={status} />}
        {tab.value === 'peers' && <PeersPanel session={session} status={status} onChat={chatWith} />}
        {tab.value === 'files' && <FilesPanel session={session} />}
        {tab.value === 'output' && hasNetworks && <OutputPanel session={session} name={name} />}
      </Tabs>
    </div>
  );
}

/**
 * Returns the selected tab. The tab and the selected conversation are stored in the URL, so that they survive a reload
 * and follow the browser's history.
 */
function usePlaceInUrl(session: NodeSession): Signal<TabId> {
  const tab = useMemo(() => signal<TabId>('overview'), [session]);
  useLayoutEffect(() => {
    const { name, inbox } = session;
    const readTab = (): TabId =>
      TAB_IDS.find((id) => linkToTab(name, id) === location.hash.split('?', 1)[0]) ?? 'overview';
    const readUrl = (): void =>
      batch(() => {
        tab.value = readTab();
        inbox.selectedPartner.value = readPartner(location.hash);
      });
    readUrl();
    addEventListener('hashchange', readUrl);
    const stopWriting = effect(() => {
      const [id, partner] = [tab.value, inbox.selectedPartner.value];
      if (id !== readTab() || partner !== readPartner(location.hash))
        history.pushState(null, '', linkToTab(name, id, partner));
    });
    return () => {
      removeEventListener('hashchange', readUrl);
      stopWriting();
    };
  }, [session, tab]);
  return tab;
}

function Redirect({ to }: { readonly to: string }) {
  useLayoutEffect(() => redirect(to), [to]);
  return null;
}

function listTabs({ session, status: { info, members, peers } }: PanelProps): Tab<TabId>[] {
  const withCount = (label: string, { length }: readonly unknown[]) => (
    <>
      {label} <Badge>{formatNumber(length)}</Badge>
    </>
  );
  const tabs: (Tab<TabId> | undefined)[] = [
    { id: 'overview', label: 'Overview', icon: LayoutDashboard },
    info.membership && { id: 'members', label: withCount('Members', members), icon: Users },
    { id: 'peers', label: withCount('Peers', peers), icon: Cable },
    { id: 'files', label: 'Files', icon: FolderOpen },
    session.name && { id: 'output', label: 'Output', icon: Terminal },
  ];
  return tabs.filter((tab) => tab !== undefined);
}

function Overview({ session, status, tab }: PanelProps & { readonly tab: Signal<TabId> }) {
  const hasMembers = status.info.membership !== undefined;
  const vector = status.info.strategy !== 'simple' && <VersionVectorCard status={status} />;
  return (
    <div class="node-overview">
      <MessagesPanel session={session} status={status} />
      <SideColumn label="Other nodes">
        {hasMembers && <MembersSummary status={status} onOpen={() => (tab.value = 'members')} />}
        <PeersSummary session={session} status={status} onOpen={() => (tab.value = 'peers')} />
        {!hasMembers && vector}
      </SideColumn>
      <SideColumn label="Activity">
        <TrafficCard session={session} status={status} />
        {hasMembers && vector}
        <div class="card node-calls">
          <RecentCalls />
        </div>
      </SideColumn>
    </div>
  );
}

function SideColumn({ label, children }: { readonly label: string; readonly children: ComponentChildren }) {
  return (
    // The column must be focusable so that keyboard users can scroll it.
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex
    <section class="node-column" aria-label={label} tabIndex={0}>
      {children}
    </section>
  );
}

function WarningCallout({ warning, tab }: { readonly warning: Warning; readonly tab: Signal<TabId> }) {
  const target = warning.tab;
  return (
    <Callout tone={warning.tone} title={warning.title}>
      <FlagText text={warning.advice} />{' '}
      {target !== undefined && target !== tab.value && (
        <button type="button" class="plain" onClick={() => (tab.value = target)}>
          Show {target}
        </button>
      )}
    </Callout>
  );
}

/** Sets the document title to the node's name and its number of unread messages. */
function useUnreadTitle({ inbox, name }: NodeSession, ownName = ''): void {
  void inbox.changes.version.value;
  const { unread } = inbox;
  const count = unread > 99 ? '99+' : unread;
  useTitle(unread > 0 ? `(${count})` : '', name?.node ?? ownName);
}

/** Polling interval for the state of an unresponsive node, in milliseconds. */
const STATE_POLL_INTERVAL_MS = 2_000;

/** Buttons that resume a paused node or restart a crashed node. Displayed when a node in a network stops responding. */
function RestartButtons({ api, name: { network, node } }: { readonly api: Api; readonly name: NodeRef }) {
  const { response } = usePoll(
    (stop) => listAllNodes(api, network, stop),
    STATE_POLL_INTERVAL_MS,
    `${network}/${node}`,
  );
  const state = response.value?.find(({ name }) => name === node)?.state;
  const { networks } = api;
  const request = { network, nodes: { names: [node] } };
  if (state === NodeState.PAUSED)
    return (
      <p class="buttons">
        <CommandButton onCommand={() => networks.resumeNodes(request)}>Resume {node}</CommandButton>
      </p>
    );
  if (state !== NodeState.DOWN) return null;
  return (
    <p class="buttons">
      <CommandButton onCommand={() => networks.restartNodes({ ...request, memory: NodeMemory.LOST })}>
        Restart
      </CommandButton>{' '}
      <CommandButton onCommand={() => networks.restartNodes({ ...request, memory: NodeMemory.KEPT })}>
        Restart with saved state
      </CommandButton>
    </p>
  );
}
