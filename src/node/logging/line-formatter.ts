// Formats node events as the output lines that the EPFL course (CS-438) specifies, for example `RUMOR origin …`. Test
// harnesses match these lines, so the format must not change. The lines are listed in docs/reference/protocol.md, and
// line-reader.ts parses them.

import { formatAddress } from '../../core/protocol/address.js';
import type { Peer, PeerList } from '../../core/protocol/context.js';
import { nodeNameOf } from '../../core/protocol/epoch.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import type { Status } from '../../core/protocol/packet.js';
import { escapeName, escapeUnprintable } from '../../text/escape.js';
import { formatPayload } from '../../text/payload.js';

/**
 * Converts a node's events to output lines. The formatter performs no I/O, so the same events produce the same text on
 * a real socket and in an emulated network.
 */
export class LineFormatter {
  private peersLine = 'PEERS\n';
  /** The peers from which `peersLine` was built. */
  private formattedPeers: readonly Peer[] = [];
  /** Cache of each peer's `ip:port` string. Peers are interned, so object identity works as the key. */
  private readonly addresses = new WeakMap<Peer, string>();

  /** @param peers Returns the node's current peers, with the configured peers first. */
  constructor(private readonly peers: () => PeerList) {}

  /** Returns the newline-terminated output lines for an event, or an empty string if the event prints nothing. */
  format(event: NodeEvent): string {
    const format = FORMATS[event.kind] as ((event: NodeEvent, lines: LineFormatter) => string) | undefined;
    return format?.(event, this) ?? '';
  }

  /** Returns the `PEERS` line for the current peers. */
  peerList(): string {
    const peers = this.peers();
    if (!isSameList(this.formattedPeers, peers)) {
      this.formattedPeers = [...peers];
      this.peersLine = formatLine('PEERS', this.formattedPeers.map(formatAddress).join(','));
    }
    return this.peersLine;
  }

  /** Returns the peer's address in `ip:port` form. */
  address(peer: Peer): string {
    let address = this.addresses.get(peer);
    if (address === undefined) {
      address = formatAddress(peer);
      this.addresses.set(peer, address);
    }
    return address;
  }
}

const FORMATS: {
  readonly [K in EventKind]?: (event: Extract<NodeEvent, { kind: K }>, lines: LineFormatter) => string;
} = {
  client: (event, lines) =>
    event.destination === undefined
      ? formatLine('CLIENT MESSAGE', formatPayload(event.content.payload)) + lines.peerList()
      : formatLine(`CLIENT MESSAGE ${formatPayload(event.content.payload)} dest ${escapeName(event.destination)}`),
  simple: ({ from, message: { originalName, contents } }, lines) =>
    formatLine(`SIMPLE MESSAGE origin ${escapeName(originalName)} from ${lines.address(from)} contents`, contents) +
    lines.peerList(),
  rumor: ({ from, rumor }, lines) =>
    formatLine(
      `RUMOR origin ${escapeName(nodeNameOf(rumor.origin))} from ${lines.address(from)} ID ${rumor.id} contents`,
      formatPayload(rumor.content?.payload ?? ''),
    ) + lines.peerList(),
  status: ({ from, status }, lines) =>
    formatLine(`STATUS from ${lines.address(from)}${formatVector(status)}`) + lines.peerList(),
  mongering: ({ to }, lines) => `MONGERING with ${lines.address(to)}\n`,
  coin: ({ heads, to }, lines) =>
    heads && to !== undefined ? `FLIPPED COIN sending rumor to ${lines.address(to)}\n` : '',
  'in-sync': (event, lines) => `IN SYNC WITH ${lines.address(event.with)}\n`,
  route: ({ rumor, nextHop }, lines) =>
    rumor.kind === 'routeRumor'
      ? ''
      : formatLine(`DSDV ${escapeName(nodeNameOf(rumor.origin))} ${lines.address(nextHop)}`),
  private: ({ message: { origin, hopLimit, text, data } }) =>
    formatLine(`PRIVATE origin ${escapeName(origin)} hop-limit ${hopLimit} contents`, formatPayload(data ?? text)),
  downloading: ({ file, chunk, from }) =>
    formatLine(
      `DOWNLOADING ${chunk === 0 ? `metafile of ${escapeName(file)}` : `${escapeName(file)} chunk ${chunk}`} from ${escapeName(from)}`,
    ),
  reconstructed: ({ file }) => formatLine(`RECONSTRUCTED file ${escapeName(file)}`),
  found: ({ match: { fileName, node, metahash, chunks } }) =>
    formatLine(
      `FOUND match ${escapeName(fileName)} at ${escapeName(node)} metafile=${metahash} chunks=${chunks.join(',')}`,
    ),
  'search-finished': () => 'SEARCH FINISHED\n',
};

/** The event kinds that can produce output lines. */
export const PRINTED_EVENT_KINDS: ReadonlySet<EventKind> = new Set(Object.keys(FORMATS) as EventKind[]);

function isSameList(a: readonly Peer[], b: PeerList): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b.at(i)) return false;
  return true;
}

/** Builds exactly one output line by escaping any line breaks. Omits the separating space if `last` is empty. */
function formatLine(start: string, last = ''): string {
  return `${escapeUnprintable(last === '' ? start : `${start} ${last}`)}\n`;
}

function formatVector(status: Status): string {
  let text = '';
  for (const { identifier, nextId } of status.want)
    text += ` peer ${escapeName(nodeNameOf(identifier))} nextID ${nextId}`;
  return text;
}
