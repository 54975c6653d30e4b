import { PACKET_COLORS } from '../model/packet-history.js';
import type { NetworkSession } from '../session.js';
import { MOST_TRACED } from './network-drawing.js';

/** Legend labels for the packet colors. */
const PACKETS = {
  rumor: 'Rumor packet',
  status: 'Status packet',
  private: 'Private message',
  file: 'File transfer',
  search: 'Search',
} as const;

/**
 * Explains the colors in the graph. Entries for faults, stopped nodes and uncommon packets appear only when relevant.
 */
export function Legend({ session }: { readonly session: NetworkSession }) {
  const { model, shownRumor, texts } = session;
  const time = model.now;
  const { states, faults } = model.shownShape;
  const known = shownRumor?.countHolders(states, time) ?? 0;
  const up = states.filter((state) => state === 'up').length;
  const hasOff = states.some((state) => state === 'down' || state === 'paused');
  return (
    <ul class="legend" aria-label="Legend">
      <li class="source">Origin</li>
      <li class="reached">
        {texts.value !== undefined
          ? 'Original message'
          : shownRumor === undefined
            ? 'Delivered'
            : `Delivered (${known} of ${up})`}
      </li>
      <li class="empty">Not yet delivered</li>
      {model.shownShape.links.size <= MOST_TRACED && <li class="way">Delivery path</li>}
      {texts.value !== undefined && <li class="misled">Altered message</li>}
      {PACKET_COLORS.filter((color, place) => place < 2 || model.packets.seen.has(color)).map((color) => (
        <li key={color} class={`packet ${color}`}>
          {PACKETS[color]}
        </li>
      ))}
      {faults.size > 0 && <li class="fault">Cut or faulty link</li>}
      {hasOff && <li class="off">Crashed or paused</li>}
    </ul>
  );
}
