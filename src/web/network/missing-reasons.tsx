// The "Explain missing messages" feature, which uses the Explain RPC to show why a network has not converged.

import { CircleHelp } from 'lucide-preact';
import { useEffect } from 'preact/hooks';
import type { ExplainResponse } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { Callout } from '../ui/components.js';
import { CommandError } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { linkKey, type NodeTable } from './model/changes.js';
import type { Highlights, NetworkSession } from './session.js';

/**
 * Button that toggles the explanation of missing rumors. Hidden if every running node has every rumor, unless the
 * explanation is already open.
 */
export function ExplainMissingButton({ session }: { readonly session: NetworkSession }) {
  const { isExplanationOpen } = session;
  const { rumors, displayedTopology, now } = session.model;
  const { states } = displayedTopology;
  const up = states.filter((state) => state === 'up').length;
  if (!isExplanationOpen.value && rumors.newest.every((rumor) => rumor.countReplicas(states, now) === up)) return null;
  return (
    <>
      <button
        type="button"
        aria-expanded={isExplanationOpen.value}
        onClick={() => (isExplanationOpen.value = !isExplanationOpen.value)}
      >
        <CircleHelp />
        Explain missing messages
      </button>
      {isExplanationOpen.value && <MissingReasons session={session} />}
    </>
  );
}

/** Interval between Explain calls while the explanation is open, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;

/** Displays why rumors are missing and highlights the affected nodes and links in the graph. */
function MissingReasons({ session: { api, name: network, model, selection } }: { readonly session: NetworkSession }) {
  const { response, error } = usePoll(
    (signal) => api.networks.explain({ network }, { signal }),
    POLL_INTERVAL_MS,
    network,
  );
  useEffect(() => {
    if (response.value !== undefined) selection.highlights.value = findHighlights(response.value, model.nodes);
    return () => selection.clearHighlights();
  }, [response.value, model, selection]);
  return (
    <Callout role="status">
      <CommandError of={{ error }} />
      <div class="text">{response.value?.description ?? (error.value === '' && 'Looking for the cause…')}</div>
    </Callout>
  );
}

/** Returns the nodes that are missing rumors, along with the links that obstruct delivery and their endpoints. */
export function findHighlights({ missing }: ExplainResponse, nodes: NodeTable): Highlights {
  const links = missing.flatMap(({ obstacles }) => obstacles.flatMap(({ link }) => link ?? []));
  const ends = links.map(({ a, b }) => [nodes.intern(a), nodes.intern(b)] as const);
  return {
    nodes: new Set([...missing.map(({ node }) => nodes.intern(node)), ...ends.flat()]),
    links: new Set(ends.map(([a, b]) => linkKey(a, b))),
  };
}
