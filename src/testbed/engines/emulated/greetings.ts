// The conditions under which the simulator skips the step for a greeting.
//
// A greeting is the empty Status that a node sends to its first peers at startup (`startupStatusPeers`). Greetings are
// about half of the datagrams in a run with one rumor. They cannot be left out, because each one ends the receiver's ID
// recovery, announces capabilities, counts as a sign of life and advances the random sequence of its link.
//
// However, a node without rumors only takes note of a greeting. It sends nothing and arms no timer, so no other node
// can tell when it does so. The simulator therefore sends greetings normally but runs no step when they arrive. The
// receiver processes all of them together, with their original arrival times, just before it first runs or is read.
// The run is the same either way, and the node's memory is loaded into the CPU cache once instead of once per greeting.
//
// A step is skipped only if all of the following hold:
//
// - The receiver is passive (see `isPassive`), and has not run or been read since it started.
// - The receiver's links have not changed, so the sender is one of its configured peers.
// - None of the receiver's timers is due.
// - Nothing observes the step: no audit, packet capture, packet counter or listener for Status events.
import type { NodeOptions } from '../../../core/node.js';
import { Capability } from '../../../core/protocol/packet.js';
import type { Datagram } from './node-table.js';

/** Returns whether a node starts without rumors and does nothing on its own after a greeting. */
export function isPassive({ simple, strategy, storage, settings }: NodeOptions): boolean {
  return !simple && strategy?.isEager !== true && storage === undefined && settings.routeRumorInterval === 0;
}

/** Returns whether a datagram is an empty version vector that asks for no reply. Encoded datagrams never qualify. */
export function isGreeting(datagram: Datagram): boolean {
  return (
    !(datagram instanceof Uint8Array) &&
    datagram.kind === 'status' &&
    datagram.want.length === 0 &&
    datagram.challenge === undefined &&
    datagram.fingerprints === undefined &&
    (datagram.capabilities & Capability.query) === 0
  );
}
