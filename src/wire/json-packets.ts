// Packets of the course since 2021: a JSON object with a header and a message. They are only read here: what is passed on keeps its text, for numbers go beyond 2⁵³.

/** Nodes are named by their addresses. */
export interface JsonPacket {
  readonly Header: JsonHeader;
  readonly Msg: JsonMessage;
}

export interface JsonHeader {
  /** The same on the whole way. */
  readonly PacketID: string;
  /** Ns since 1970. */
  readonly Timestamp: unknown;
  /** The node that made the packet. */
  readonly Source: string;
  /** The node that sent this datagram. */
  readonly RelayedBy: string;
  readonly Destination: string;
  /** Until 2023; later nodes ignore it. */
  readonly TTL?: unknown;
}

export interface JsonMessage {
  /** As `chat`, with a text in `Message`, or `rumor`, with `Rumors`. */
  readonly Type: string;
  readonly Payload?: {
    readonly Message?: unknown;
    readonly Rumors?: readonly JsonRumor[] | null;
    readonly [field: string]: unknown;
  } | null;
}

export interface JsonRumor {
  readonly Origin: string;
  readonly Sequence: number;
  readonly Msg: JsonMessage;
}

/** Of a `private` message. */
export interface PrivatePayload {
  readonly Recipients: Readonly<Record<string, object>> | null;
  readonly Msg: JsonMessage;
}

/** Undefined for a datagram that is none. */
export function parseJsonPacket(
  datagram: Uint8Array,
  parse: (text: string) => unknown = JSON.parse,
): JsonPacket | undefined {
  if (datagram[0] !== 0x7b) return undefined; // {
  try {
    const packet = parse(new TextDecoder().decode(datagram)) as Partial<JsonPacket>;
    return typeof packet.Header?.Source === 'string' && typeof packet.Msg?.Type === 'string'
      ? (packet as JsonPacket)
      : undefined;
  } catch {
    return undefined;
  }
}

/** The rumors in a packet; of what a faulty node has sent those that have a message. */
export function rumorsOf({ Msg: { Type, Payload } }: Pick<JsonPacket, 'Msg'>): readonly JsonRumor[] {
  const rumors: unknown = Type === 'rumor' ? Payload?.Rumors : undefined;
  return Array.isArray(rumors) ? rumors.filter((rumor: JsonRumor | null) => typeof rumor?.Msg?.Type === 'string') : [];
}

/** What is inside of a private message, for a recipient. */
export function openPrivate({ Type, Payload }: JsonMessage, address: string): JsonMessage | undefined {
  const { Recipients, Msg } = ((Type === 'private' && Payload) || {}) as Partial<PrivatePayload>;
  return Recipients?.[address] === undefined ? undefined : Msg;
}

/** A message in one line, as `rumor { 3 from 127.0.0.1:4001: chat {"Message":"hi"} }`. */
export function describeJsonMessage(message: JsonMessage): string {
  const rumors = rumorsOf({ Msg: message });
  if (rumors.length === 0) return `${message.Type} ${JSON.stringify(message.Payload ?? {})}`;
  return `rumor { ${rumors.map(({ Origin, Sequence, Msg }) => `${Sequence} from ${Origin}: ${describeJsonMessage(Msg)}`).join(', ')} }`;
}
