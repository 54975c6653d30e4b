// Address validation and the anti-amplification limit for the JSON protocol.
//
// Replies go to the addresses in a packet's header, which the sender can choose freely. The node cannot require those
// addresses to match the datagram's source, because some course nodes send each datagram from a new socket. An address
// therefore receives only a small multiple of the bytes that were sent in its name, until one of these events:
//
// - The operator configures the address as a neighbor or a next hop.
// - An `ack` echoes the random ID of a rumor packet that was sent to the address.
// - A datagram arrives from the address itself over loopback, which other machines cannot spoof.
//
// The core's `AmplificationLimiter` does not fit, because it sees neither JSON sizes nor file-sharing messages.

import { formatAddress } from '../../core/protocol/address.js';
import { canonicalHost, isLoopback, parseAddress } from '../../system/address.js';
import type { JsonPacket } from '../../wire/json-packets.js';
import { COURSE_LIMITS, type LimitReporter, WorkBudget } from './limits.js';

interface AddressState {
  /** Remaining send budget, in bytes. Infinity if the address is validated. */
  bytes: number;
  /** Whether a datagram has had this address as its UDP source. */
  isSender: boolean;
  /** IDs of the latest rumor packets that were sent to the address. */
  readonly rumorIds: string[];
}

/** Number of recently sent rumor packets whose acknowledgment can validate an address. */
const MAX_TRACKED_RUMORS = 8;
/** Burst size of the rate limit for file-sharing replies, in seconds. */
const REPLY_BURST_SECONDS = 4;

/** Decides whether the node may send a packet to an address. Methods throw INVALID_ADDRESS for an invalid address. */
export class AddressValidator {
  private readonly configured = new Set<string>();
  /** State of the other addresses, starting with the address that has been idle the longest. */
  private readonly states = new Map<string, AddressState>();
  private readonly replies = new WorkBudget(
    COURSE_LIMITS.unvalidatedReplyBytesPerSecond,
    COURSE_LIMITS.unvalidatedReplyBytesPerSecond * REPLY_BURST_SECONDS,
  );

  constructor(private readonly limits: LimitReporter) {}

  /** Lifts the limit for an address that the operator has chosen. */
  trust(address: string): void {
    this.configured.add(canonicalAddress(address));
    this.states.delete(canonicalAddress(address));
  }

  /** Credits a datagram of `size` bytes from `host` and `port` to the unvalidated addresses in its header. */
  onReceived({ Header, Msg }: JsonPacket, size: number, host: string, port: number): void {
    const sender = formatAddress({ host: canonicalHost(host), port });
    const addresses = new Set([Header.Source, Header.RelayedBy].map(canonicalAddress));
    const unvalidated: AddressState[] = [];
    for (const address of addresses) {
      if (this.configured.has(address)) continue;
      const state = this.touch(address);
      state.isSender ||= address === sender;
      const isProven =
        (address === sender && isLoopback(canonicalHost(host))) ||
        (Msg.Type === 'ack' && state.rumorIds.includes(Msg.Payload?.['AckedPacketID'] as string));
      if (isProven) state.bytes = Number.POSITIVE_INFINITY;
      if (Number.isFinite(state.bytes)) unvalidated.push(state);
    }
    for (const state of unvalidated) state.bytes += (COURSE_LIMITS.amplification * size) / unvalidated.length;
  }

  /**
   * Deducts a packet of `size` bytes from the budget of `nextHop`. Returns false if the packet must not be sent.
   *
   * A node that only searches and downloads never acknowledges a rumor. As in the core, file-sharing replies may
   * therefore exceed the budget at a limited rate, but only toward an address from which a datagram has arrived.
   */
  charge({ Header, Msg }: JsonPacket, size: number, nextHop: string): boolean {
    const state = this.states.get(canonicalAddress(nextHop));
    const isReply = Msg.Type === 'datareply' || Msg.Type === 'searchreply';
    if (isReply && state?.isSender === true && size > state.bytes) return this.replies.trySpend(size);
    if (!this.allows(size, nextHop)) return false;
    if (state === undefined) return true;
    state.bytes -= size;
    if (Msg.Type === 'rumor' && state.rumorIds.push(Header.PacketID) > MAX_TRACKED_RUMORS) state.rumorIds.shift();
    return true;
  }

  /** Returns whether the budget of `nextHop` covers `size` bytes. */
  allows(size: number, nextHop: string): boolean {
    const address = canonicalAddress(nextHop);
    return this.configured.has(address) || size <= (this.states.get(address)?.bytes ?? 0);
  }

  /** Returns the state of an address and marks the address as the most recently active one. */
  private touch(address: string): AddressState {
    const state = this.states.get(address) ?? { bytes: 0, isSender: false, rumorIds: [] };
    this.states.delete(address);
    if (this.states.size >= COURSE_LIMITS.trackedAddresses) this.evict();
    this.states.set(address, state);
    return state;
  }

  /** Evicts an unvalidated address if possible, so that forged headers cannot displace validated addresses. */
  private evict(): void {
    let victim = this.states.keys().next().value as string;
    for (const [address, { bytes }] of this.states) {
      if (bytes === Number.POSITIVE_INFINITY) continue;
      victim = address;
      break;
    }
    this.states.delete(victim);
    this.limits.reached('trackedAddresses', 'too many addresses are sending packets; evicted an idle address');
  }
}

function canonicalAddress(address: string): string {
  const { host, port } = parseAddress(address, 'peer');
  return formatAddress({ host: canonicalHost(host), port });
}
