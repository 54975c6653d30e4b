// Describes how the gossip protocols of different courses and course years differ.
//
// The testbed detects, builds, starts and controls external programs, and interprets their packets and output,
// according to a `Course` value. The other files in this directory define one value for each supported protocol.

import type { Settings } from '../../../../core/protocol/settings.js';

/** The protocol, command-line conventions and requirements of a course in which students implement gossip nodes. */
export interface Course {
  /** Optional note that is shown next to the outcome of a run. */
  readonly remark?: string;
  /**
   * Whether nodes use the Peerster protocol (docs/reference/protocol.md). Protocol requirements are checked only if
   * this is true.
   */
  readonly usesPeersterProtocol: boolean;
  /** Whether nodes deliver the messages of each origin in order and exactly once. */
  readonly isOrdered: boolean;
  /** If true, the topology only suggests neighbors, and any node can send to any other node. */
  readonly isTopologyAdvisory?: boolean;
  readonly datagrams: DatagramFormat;
  /**
   * Command-line conventions of the programs. Undefined if programs take no flags and are configured through messages.
   */
  readonly programs?: ProgramConventions;
  /** Default acknowledgment timeout and anti-entropy interval, in milliseconds. */
  readonly times: Pick<Settings, 'ackTimeout' | 'antiEntropy'>;
  /**
   * IDs of the requirements in docs/reference/protocol.md that are mandatory in this course. All other requirements are
   * advisory.
   */
  readonly requiredIds: ReadonlySet<string>;
  /**
   * Whether the originating node must decrement hop limits and search budgets for its own hop. If false, both behaviors
   * are accepted.
   */
  readonly decrementsAtOrigin: boolean;
}

/** A socket address with a numeric host. */
export interface SocketAddress {
  readonly host: string;
  readonly port: number;
}

/** The operations that the testbed needs in order to classify and rewrite the datagrams of a protocol. */
export interface DatagramFormat {
  /** Returns the packet kind of a datagram, as shown in reports. */
  readonly kindOf: (datagram: Uint8Array) => string;
  /** Returns the number of broadcast messages in a datagram. Route rumors and private messages do not count. */
  readonly messagesIn: (datagram: Uint8Array) => number;
  /**
   * Replaces a node address inside a datagram with `address`. If the protocol identifies nodes by address, every
   * occurrence of `former` is replaced. Otherwise, the sender's address is replaced.
   */
  readonly readdress: (datagram: Uint8Array, address: SocketAddress, former?: SocketAddress) => Uint8Array;
  /**
   * Returns the sender address that a datagram contains. Undefined if nodes use the socket's source address and are not
   * identified by address.
   */
  readonly senderOf?: (datagram: Uint8Array) => SocketAddress | undefined;
  /** Datagram that is sent from the address of a new neighbor so that a node discovers that neighbor. */
  readonly greeting: Uint8Array;
}

/**
 * Describes how the programs of a course are recognized, started and controlled. Flags are keyed by placeholder name
 * unless noted otherwise.
 */
export interface ProgramConventions {
  /** A flag name that identifies a program as a node of this course. */
  readonly identifyingFlag: string;
  /** Environment variable assignments that are prepended to the node command. */
  readonly environment: string;
  readonly nodeFlags: Readonly<Record<string, string>>;
  /** Placeholders that a node command must contain so that it can start several distinct nodes. */
  readonly requiredPlaceholders: readonly string[];
  /** Flags that only some programs support, keyed by flag name. */
  readonly optionalFlags: Readonly<Record<string, string>>;
  /** Flags of the client program. Undefined if nodes are controlled over HTTP. */
  readonly clientFlags?: Readonly<Record<string, string>>;
  /**
   * Directories that a program expects next to its executable. They must be recreated because archives omit empty
   * directories.
   */
  readonly directories: readonly string[];
}
