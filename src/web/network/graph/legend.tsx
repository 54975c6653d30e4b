import { X } from 'lucide-preact';
import { dropsAllPackets } from '../connectivity.js';
import { PACKET_COLORS } from '../model/packet-trace.js';
import type { NetworkSession } from '../session.js';
import { MAX_TRACED_LINKS } from './graph-renderer.js';

/** Legend labels for the packet colors. */
const PACKET_LABELS = {
  rumor: 'Rumor packet',
  status: 'Status packet',
  private: 'Private message',
  file: 'File transfer',
  search: 'Search',
} as const;

/**
 * Explains the colors and line patterns in the graph. Entries for faults, stopped nodes and uncommon packets appear only when relevant.
 */
export function Legend({ session }: { readonly session: NetworkSession }) {
  const { model, displayedRumor, textComparison } = session;
  const time = model.now;
  const { states, faults } = model.displayedTopology;
  const delivered = displayedRumor?.countReplicas(states, time) ?? 0;
  const up = states.filter((state) => state === 'up').length;
  const hasStoppedNodes = states.some((state) => state === 'down' || state === 'paused');
  const isCut = [...faults.values()].map(dropsAllPackets);
  const hasRumorEntries = displayedRumor !== undefined || !session.cluster.isEnabled;
  return (
    <ul class="legend" aria-label="Legend">
      {model.isSelfOrganizing && <li class="seed">Seed</li>}
      {hasRumorEntries && (
        <>
          <li class="source">Origin</li>
          <li class="reached">
            {textComparison.value !== undefined
              ? 'Original message'
              : displayedRumor === undefined
                ? 'Delivered'
                : `Delivered (${delivered} of ${up})`}
          </li>
          <li class="empty">Not yet delivered</li>
          {model.displayedTopology.links.size <= MAX_TRACED_LINKS && <li class="delivery-path">Delivery path</li>}
        </>
      )}
      {textComparison.value !== undefined && <li class="altered">Altered message</li>}
      {PACKET_COLORS.filter((color, index) => index < 2 || model.packets.seenColors.has(color)).map((color) => (
        <li key={color} class={`packet ${color}`}>
          {color === 'status' && session.cluster.isEnabled ? 'Status or membership packet' : PACKET_LABELS[color]}
        </li>
      ))}
      {isCut.includes(true) && (
        <li class="fault cut">
          <X />
          Cut link
        </li>
      )}
      {isCut.includes(false) && <li class="fault degraded">Degraded link</li>}
      {hasStoppedNodes && <li class="off">Crashed or paused</li>}
      {model.unplacedNodes.length > 0 && (
        <li class="empty unplaced">{model.hasMovableNodes ? 'Not placed' : 'Off the road or not placed'}</li>
      )}
    </ul>
  );
}
