// The "Explain missing messages" feature, which uses the Explain RPC to show why a network has not converged.

import { useEffect } from 'preact/hooks';
import type { ExplainResponse } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { Failure } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { linkKey, type NodeTable } from './model/changes.js';
import type { Marked, NetworkSession } from './session.js';

/**
 * Button that toggles the explanation of missing rumors. Hidden if every running node has every rumor, unless the
 * explanation is already open.
 */
export function ConvergenceQuestion({ session }: { readonly session: NetworkSession }) {
  const { isExplained } = session;
  const { rumors, shownShape, now } = session.model;
  const { states } = shownShape;
  const up = states.filter((state) => state === 'up').length;
  if (!isExplained.value && rumors.newest.every((rumor) => rumor.countHolders(states, now) === up)) return null;
  return (
    <>
      <button type="button" aria-expanded={isExplained.value} onClick={() => (isExplained.value = !isExplained.value)}>
        Explain missing messages
      </button>
      {isExplained.value && <MissingReasons session={session} />}
    </>
  );
}

/** Interval between Explain calls while the explanation is open, in milliseconds. */
const PERIOD = 1_000;

/** Displays why rumors are missing and highlights the affected nodes and links in the graph. */
function MissingReasons({ session: { api, name: network, model, selection } }: { readonly session: NetworkSession }) {
  const { answer, error } = usePoll((signal) => api.networks.explain({ network }, { signal }), PERIOD, network);
  useEffect(() => {
    if (answer.value !== undefined) selection.marked.value = findMarked(answer.value, model.nodes);
    return () => selection.unmark();
  }, [answer.value, model, selection]);
  return (
    <div class="explanation" role="status">
      <Failure of={{ error }} />
      <p class="text">{answer.value?.description}</p>
    </div>
  );
}

/** Returns the nodes that are missing rumors, along with the links that obstruct delivery and their endpoints. */
export function findMarked({ missing }: ExplainResponse, nodes: NodeTable): Marked {
  const links = missing.flatMap(({ obstacles }) => obstacles.flatMap(({ link }) => link ?? []));
  const ends = links.map(({ a, b }) => [nodes.intern(a), nodes.intern(b)] as const);
  return {
    nodes: new Set([...missing.map(({ node }) => nodes.intern(node)), ...ends.flat()]),
    links: new Set(ends.map(([a, b]) => linkKey(a, b))),
  };
}
