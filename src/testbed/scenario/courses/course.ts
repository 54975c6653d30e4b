import type { Settings } from '../../../core/protocol/settings.js';

/**
 * A course whose students write gossip nodes, with all that differs from one to the next. Programs are found, built, started and called by the value of their
 * course, and what they send and print is read by it: no other place asks for a year or a protocol.
 */
export interface Course {
  /** What an outcome says beside itself; undefined: nothing. */
  readonly remark?: string;
  /** Its nodes speak the protocol of docs/protocol.md, as those of this program do: its requirements are checked. */
  readonly isOurs: boolean;
  /** A node takes the texts of an origin in their order, each once. */
  readonly isOrdered: boolean;
  readonly datagrams: DatagramFormat;
  /** Undefined: its programs have no flags, and get everything by messages. */
  readonly programs?: ProgramForm;
  /** How long a node waits for an acknowledgment, and between two Statuses of anti-entropy. ms. */
  readonly times: Pick<Settings, 'ackTimeout' | 'antiEntropy'>;
  /** The requirements of docs/protocol.md that it asks for. All others are advice. */
  readonly asked: ReadonlySet<string>;
  /** A node takes its own step off hop limits and budgets. Otherwise some do, and some do not. */
  readonly countsOwnStep: boolean;
}

/** The address of a socket. The host is numeric. */
export interface SocketAddress {
  readonly host: string;
  readonly port: number;
}

/** How a network treats the datagrams of its nodes. */
export interface DatagramFormat {
  /** What a datagram carries, as reports name it, without decoding it. */
  readonly kindOf: (datagram: Uint8Array) => string;
  readonly rumorsIn: (datagram: Uint8Array) => number;
  /** Replaces the address of a node in a datagram: the sender's, or, where nodes are named by their addresses, `former` wherever it stands. */
  readonly readdress: (datagram: Uint8Array, address: SocketAddress, former?: SocketAddress) => Uint8Array;
  /** The address of the sender that a datagram names. Undefined: nodes go by that of the socket, and their names are no addresses. */
  readonly senderOf?: (datagram: Uint8Array) => SocketAddress | undefined;
  /** The datagram that comes from the address of a new neighbor, so that a node learns it. */
  readonly greeting: Uint8Array;
}

/** How the programs of a course are known among others, started and called. Flags stand by the names of their placeholders. */
export interface ProgramForm {
  /** The flag that only a node has. */
  readonly sign: string;
  /** What a command begins with that starts a node. */
  readonly environment: string;
  readonly nodeFlags: Readonly<Record<string, string>>;
  /** The placeholders without which a command cannot start several nodes. */
  readonly needed: readonly string[];
  /** Those that not every node has, by the names of the flags. */
  readonly optionalFlags: Readonly<Record<string, string>>;
  /** Undefined: a node is controlled over HTTP. */
  readonly clientFlags?: Readonly<Record<string, string>>;
  /** The directories for files that the course gave out beside the program. Archives lose them where they are empty. */
  readonly directories: readonly string[];
}
