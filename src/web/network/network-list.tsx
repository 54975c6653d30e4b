// The list of a server's networks, with the form that creates a network.

import { useSignal } from '@preact/signals';
import { Flag, Pause, Trash2, Waypoints } from 'lucide-preact';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { type Network, NetworkEngine } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { formatCount } from '../../text/format.js';
import type { Api } from '../api/api.js';
import { LESSON_LIST_FRAGMENT, linkToNetwork } from '../route.js';
import { Badge, Callout, EmptyState, Page } from '../ui/components.js';
import { ConfirmButton } from '../ui/controls.js';
import { useFileDrop, useTitle } from '../ui/hooks.js';
import { loadFiles, NewNetwork } from './new-network.js';

interface NetworkListProps {
  readonly api: Api;
  readonly networks: readonly Network[];
  /** The reason why the list could not be refreshed, if the last attempt failed. */
  readonly failure: string | undefined;
}

/** Lists the server's networks and displays a form for creating a new network. Files can be dropped on either. */
export function NetworkList({ api, networks, failure }: NetworkListProps) {
  useTitle('Networks');
  const drop = useFileDrop<HTMLDivElement>((files) => void loadFiles(files));
  const deleted = useSignal<readonly string[]>([]);
  const remove = async (network: Network): Promise<void> => {
    await api.networks.deleteNetwork({ network: network.name });
    deleted.value = [...deleted.value, linkToNetwork(network)];
  };
  const present = networks.filter((network) => !deleted.value.includes(linkToNetwork(network)));
  const place = api.hasSockets ? 'on this server' : 'in this browser tab until you close or reload it';
  return (
    <Page title="Networks" description={`These networks run ${place}. Open one to send messages and inject faults.`}>
      {failure !== undefined && (
        <Callout tone="warn" title="The list may be out of date:" role="status">
          {failure}.
        </Callout>
      )}
      <div ref={drop.ref} class={`network-list ${drop.isOver.value ? 'over' : ''}`}>
        <div class="card" data-stale={failure !== undefined}>
          {present.length === 0 ? (
            <EmptyState
              icon={Waypoints}
              title="No networks yet"
              actions={
                <a class="button" href={LESSON_LIST_FRAGMENT}>
                  Browse the lessons
                </a>
              }
            >
              Create one from the example under “New network”, or learn the basics first.
            </EmptyState>
          ) : (
            <ul class="networks" aria-label="Networks">
              {present.map((network) => (
                <NetworkRow key={linkToNetwork(network)} network={network} onDelete={() => remove(network)} />
              ))}
            </ul>
          )}
        </div>
        <NewNetwork api={api} />
      </div>
    </Page>
  );
}

function NetworkRow({ network, onDelete }: { readonly network: Network; readonly onDelete: () => Promise<void> }) {
  const { name, nodeCount, linkCount, engine, strategy, failure } = network;
  const facts = [
    formatCount(nodeCount, 'node'),
    formatCount(Number(linkCount), 'link'),
    NetworkEngine[engine]?.toLowerCase(),
    strategy && `${strategy} strategy`,
  ];
  return (
    <li>
      <div class="network-summary">
        <a href={linkToNetwork(network)}>
          <bdi>{name}</bdi>
        </a>
        <StatusBadges network={network} />
        <p class="quiet">{facts.filter(Boolean).join(' · ')}</p>
        {failure !== '' && <p class="failure">{failure}</p>}
      </div>
      <ConfirmButton
        class="ghost"
        question={`Delete ${name} and all its data?`}
        confirmLabel="Delete"
        onCommand={onDelete}
      >
        <Trash2 />
        <span>Delete…</span>
      </ConfirmButton>
    </li>
  );
}

function StatusBadges({ network }: { readonly network: Network }) {
  const { engine, speed, failure, nodeCount, upNodeCount, activeFaultCount } = network;
  const hasEnded = network.endTime !== undefined && fromDuration(network.time) >= fromDuration(network.endTime);
  const isPaused = engine === NetworkEngine.EMULATED && speed === 0;
  return (
    <>
      {hasEnded ? (
        <Badge icon={Flag}>Ended</Badge>
      ) : isPaused ? (
        <Badge icon={Pause}>Paused</Badge>
      ) : (
        <Badge tone="good">Running</Badge>
      )}
      {failure !== '' && <Badge tone="bad">Action failed</Badge>}
      {upNodeCount < nodeCount && <Badge tone="warn">{formatCount(nodeCount - upNodeCount, 'node')} down</Badge>}
      {activeFaultCount > 0 && <Badge tone="warn">{formatCount(activeFaultCount, 'fault')}</Badge>}
    </>
  );
}
