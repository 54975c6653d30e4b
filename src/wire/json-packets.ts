// Parses the JSON packets that the EPFL course (CS-438) has used since 2021. Packets can contain integers above 2⁵³,
// which `JSON.parse` rounds, so a parsed packet cannot be re-encoded exactly. This module therefore has no encoder, and
// code that forwards a packet must preserve its original text.

/** A packet of the JSON protocol, in which nodes are identified by their addresses. */
export interface JsonPacket {
  readonly Header: JsonHeader;
  readonly Msg: JsonMessage;
}

export interface JsonHeader {
  /** ID of the packet, which stays the same at every hop. */
  readonly PacketID: string;
  /** Creation time, in nanoseconds since the Unix epoch. */
  readonly Timestamp: unknown;
  /** Address of the node that created the packet. */
  readonly Source: string;
  /** Address of the node that sent this datagram. */
  readonly RelayedBy: string;
  readonly Destination: string;
  /** The hop limit, which was used until 2023. Later nodes ignore this field. */
  readonly TTL?: unknown;
}

export interface JsonMessage {
  /** The message type, for example `chat` (whose payload has `Message`) or `rumor` (whose payload has `Rumors`). */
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

/** The payload of a message of type `private`. */
export interface PrivatePayload {
  readonly Recipients: Readonly<Record<string, object>> | null;
  readonly Msg: JsonMessage;
}

/** Parses a datagram as a JSON packet. Returns undefined if the datagram is not a valid JSON packet. */
export function parseJsonPacket(
  datagram: Uint8Array,
  parse: (text: string) => unknown = JSON.parse,
): JsonPacket | undefined {
  if (datagram[0] !== 0x7b) return undefined; // 0x7b is the opening brace.
  try {
    const packet = parse(new TextDecoder().decode(datagram)) as Partial<JsonPacket>;
    return typeof packet.Header?.Source === 'string' && typeof packet.Msg?.Type === 'string'
      ? (packet as JsonPacket)
      : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the rumors in a packet, skipping malformed rumors that contain no message. */
export function extractJsonRumors({ Msg: { Type, Payload } }: Pick<JsonPacket, 'Msg'>): readonly JsonRumor[] {
  const rumors: unknown = Type === 'rumor' ? Payload?.Rumors : undefined;
  return Array.isArray(rumors) ? rumors.filter((rumor: JsonRumor | null) => typeof rumor?.Msg?.Type === 'string') : [];
}

/** Returns the message inside a private message, or undefined if `address` is not among the recipients. */
export function unwrapPrivateMessage({ Type, Payload }: JsonMessage, address: string): JsonMessage | undefined {
  const { Recipients, Msg } = ((Type === 'private' && Payload) || {}) as Partial<PrivatePayload>;
  return Recipients?.[address] === undefined ? undefined : Msg;
}

/** Formats a message on one line, for example `rumor { 3 from 127.0.0.1:4001: chat {"Message":"hi"} }`. */
export function describeJsonMessage(message: JsonMessage): string {
  const rumors = extractJsonRumors({ Msg: message });
  if (rumors.length === 0) return `${message.Type} ${JSON.stringify(message.Payload ?? {})}`;
  return `rumor { ${rumors.map(({ Origin, Sequence, Msg }) => `${Sequence} from ${Origin}: ${describeJsonMessage(Msg)}`).join(', ')} }`;
}
