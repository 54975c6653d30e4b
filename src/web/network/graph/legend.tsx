import { PACKET_COLORS } from '../model/packet-history.js';
import type { NetworkSession } from '../session.js';
import { MOST_TRACED } from './network-drawing.js';

/** What datagrams are for, by their colors. */
const PACKETS = {
  rumor: 'the rumor on its way',
  status: 'a node says what it knows',
  private: 'private message',
  file: 'file',
  search: 'search',
} as const;

/** Says what each color of the picture stands for: what is in it, in the order in which it came. */
export function Legend({ session }: { readonly session: NetworkSession }) {
  const { model, shownRumor, texts } = session;
  const time = model.now;
  const { states, faults } = model.shownShape;
  const known = shownRumor?.countHolders(states, time) ?? 0;
  const up = states.filter((state) => state === 'up').length;
  const hasOff = states.some((state) => state === 'down' || state === 'paused');
  return (
    <ul class="legend" aria-label="Colors">
      <li class="source">began it</li>
      <li class="reached">
        {texts.value !== undefined
          ? 'hold the true text'
          : shownRumor === undefined
            ? 'know it'
            : `${known} of ${up} know it`}
      </li>
      <li class="empty">do not yet</li>
      {model.shownShape.links.size <= MOST_TRACED && <li class="way">the way it took</li>}
      {texts.value !== undefined && <li class="misled">hold another text</li>}
      {PACKET_COLORS.filter((color, place) => place < 2 || model.packets.seen.has(color)).map((color) => (
        <li key={color} class={`packet ${color}`}>
          {PACKETS[color]}
        </li>
      ))}
      {faults.size > 0 && <li class="fault">cut or faulty</li>}
      {hasOff && <li class="off">off</li>}
    </ul>
  );
}
