import { formatAddress } from '../../core/protocol/address.js';
import type { Peer, PeerList } from '../../core/protocol/context.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import { escapeCharacter, escapeName } from '../../core/protocol/names.js';
import type { Status } from '../../core/protocol/packet.js';

/**
 * The lines that a node prints for an event, as course programs do and harnesses grep them (docs/protocol.md has the list). Pure:
 * the same events give the same text on a socket and in an emulated network.
 */
export class LineFormatter {
  private peersLine = 'PEERS\n';
  /** The peers in `peersLine`. */
  private formattedPeers: readonly Peer[] = [];
  /** `ip:port` of each peer met, made once: peers are interned. */
  private readonly addresses = new WeakMap<Peer, string>();

  /** `peers`: the peer list as it stands, configured ones first. */
  constructor(private readonly peers: () => PeerList) {}

  /** Whole lines, each with its `\n`; empty for an event that has none. */
  format(event: NodeEvent): string {
    const format = FORMATS[event.kind] as ((event: NodeEvent, lines: LineFormatter) => string) | undefined;
    return format?.(event, this) ?? '';
  }

  /** The line with the list of peers. */
  peerList(): string {
    const peers = this.peers();
    if (!isSameList(this.formattedPeers, peers)) {
      this.formattedPeers = [...peers];
      this.peersLine = formatLine('PEERS', this.formattedPeers.map(formatAddress).join(','));
    }
    return this.peersLine;
  }

  /** `ip:port` of a peer. */
  address(peer: Peer): string {
    let address = this.addresses.get(peer);
    if (address === undefined) {
      address = formatAddress(peer);
      this.addresses.set(peer, address);
    }
    return address;
  }
}

// A text from the network stays on its line and cannot drive the reader's terminal: control characters other than the tab, and
// the two Unicode line breaks. A lone surrogate cannot come: texts are decoded from UTF-8.
const UNPRINTABLE = /[^\P{Cc}\t]|[\u2028\u2029]/u;
const EVERY_UNPRINTABLE = new RegExp(UNPRINTABLE, 'gu');

const FORMATS: {
  readonly [K in EventKind]?: (event: Extract<NodeEvent, { kind: K }>, lines: LineFormatter) => string;
} = {
  client: ({ text, destination }, lines) =>
    destination === undefined
      ? formatLine('CLIENT MESSAGE', text) + lines.peerList()
      : formatLine(`CLIENT MESSAGE ${text} dest ${escapeName(destination)}`),
  simple: ({ from, message: { originalName, contents } }, lines) =>
    formatLine(`SIMPLE MESSAGE origin ${escapeName(originalName)} from ${lines.address(from)} contents`, contents) +
    lines.peerList(),
  rumor: ({ from, rumor: { origin, id, text } }, lines) =>
    formatLine(`RUMOR origin ${escapeName(origin)} from ${lines.address(from)} ID ${id} contents`, text) +
    lines.peerList(),
  status: ({ from, status }, lines) =>
    formatLine(`STATUS from ${lines.address(from)}${formatVector(status)}`) + lines.peerList(),
  mongering: ({ to }, lines) => `MONGERING with ${lines.address(to)}\n`,
  coin: ({ heads, to }, lines) =>
    heads && to !== undefined ? `FLIPPED COIN sending rumor to ${lines.address(to)}\n` : '',
  'in-sync': (event, lines) => `IN SYNC WITH ${lines.address(event.with)}\n`,
  route: ({ rumor, nextHop }, lines) =>
    rumor.text === '' ? '' : formatLine(`DSDV ${escapeName(rumor.origin)} ${lines.address(nextHop)}`),
  private: ({ message: { origin, hopLimit, text } }) =>
    formatLine(`PRIVATE origin ${escapeName(origin)} hop-limit ${hopLimit} contents`, text),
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

/** The events that have lines. */
export const PRINTED_KINDS: ReadonlySet<EventKind> = new Set(Object.keys(FORMATS) as EventKind[]);

function isSameList(a: readonly Peer[], b: PeerList): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b.at(i)) return false;
  return true;
}

/** One line whatever the texts hold; no space at its end where `last` is empty. */
function formatLine(start: string, last = ''): string {
  return `${printable(last === '' ? start : `${start} ${last}`)}\n`;
}

/** A text as it can stand within a line: see UNPRINTABLE. */
export function printable(text: string): string {
  return UNPRINTABLE.test(text) ? text.replace(EVERY_UNPRINTABLE, escapeCharacter) : text;
}

/** Characters that nobody sees: those of control and format, blanks other than the usual one, and blanks at the end. */
const INVISIBLE = /[^\P{Cc}\t]|\p{Cf}|[^\P{Zs} ]|[\u2028\u2029]| (?= *$)/gu;

/** A text for somebody who looks for its faults: what cannot be seen is escaped. */
export function visible(text: string): string {
  return text.replace(INVISIBLE, escapeCharacter);
}

function formatVector(status: Status): string {
  let text = '';
  for (const { identifier, nextId } of status.want) text += ` peer ${escapeName(identifier)} nextID ${nextId}`;
  return text;
}
