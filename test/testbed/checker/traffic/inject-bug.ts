import type { Packet } from '../../../../src/core/protocol/packet.js';
import { decode, encode, isPathPacket } from '../../../../src/wire/codec.js';
import type { MemoryNetwork, MemoryPeer } from '../../../support/memory-network.js';

/**
 * A simulated bug in a node. `replace` substitutes the node's outgoing packets, and `ignores` drops its incoming
 * packets.
 */
export interface InjectedBug {
  readonly replace?: (packet: Packet, to: MemoryPeer) => readonly (Packet | Uint8Array)[];
  readonly ignores?: (packet: Packet, from: MemoryPeer) => boolean;
}

/**
 * Injects a bug by intercepting a node's traffic. Call this function after attaching the checker and before adding the
 * node.
 */
export function injectBug(network: MemoryNetwork, index: number, { replace, ignores }: InjectedBug): void {
  const [send, attach] = [network.send.bind(network), network.attach.bind(network)];
  network.send = (bytes, from, to) => {
    const packet = decode(bytes, 'course');
    if (
      from.index !== index ||
      replace === undefined ||
      typeof packet === 'string' ||
      packet.kind === 'bundle' ||
      isPathPacket(packet)
    )
      return send(bytes, from, to);
    for (const each of replace(packet, to)) send(each instanceof Uint8Array ? each : encode(each, 'course'), from, to);
  };
  network.attach = (at, receiver) =>
    attach(at, (bytes, from) => {
      const packet = decode(bytes, 'course');
      if (
        at.index === index &&
        typeof packet === 'object' &&
        packet.kind !== 'bundle' &&
        !isPathPacket(packet) &&
        ignores?.(packet, from) === true
      )
        return;
      receiver(bytes, from);
    });
}
