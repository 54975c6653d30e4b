import type { Mode } from '../mode.js';
import type { Peers } from '../peers/peers.js';
import type { Connections, Context, PacketQueues, Peer } from '../protocol/context.js';
import type { Packet } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { RumorStore } from '../rumors/rumor-store.js';
import type { LocalVersionVector } from '../rumors/version-vector.js';
import type { StallDetector } from './stall-detector.js';

/** The components of a node that dissemination strategies and other services depend on. */
export interface NodeComponents {
  readonly context: Context;
  readonly settings: Settings;
  readonly mode: Mode;
  /** Current time, in Unix milliseconds. */
  readonly wallTime: number;
  /** The value of `wallTime` when the node started. */
  readonly wallStartTime: number;
  readonly peers: Peers;
  readonly queues: PacketQueues;
  readonly rumors: RumorStore;
  readonly vector: LocalVersionVector;
  /** Undefined if the host does not report stalled replication. */
  readonly stalls: StallDetector | undefined;
  /**
   * Looks up the capabilities of a peer before the peer has announced them. Undefined if the host cannot provide them.
   */
  readonly capabilitiesOf: ((peer: Peer) => number | undefined) | undefined;
  /** Opens and closes links to other nodes. Undefined if the host does not let strategies choose their neighbors. */
  readonly connections: Connections | undefined;
  /** Sends a packet to an address that need not be a peer. The caller must rule out amplification. */
  sendDirectly(packet: Packet, to: Peer): void;
}
