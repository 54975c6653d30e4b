// Simple mode (section S of docs/reference/protocol.md). The node floods every message to all neighbors without IDs,
// acknowledgments or duplicate detection. Flooding terminates only on topologies such as trees and rings.

import type { NodeComponents } from '../delivery/components.js';
import { type Content, createContent, textOf } from '../protocol/content.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { type SimpleMessage, simple } from '../protocol/packet.js';

/** Publishes and relays messages for a node in simple mode. */
export class SimpleMode {
  constructor(
    private readonly parts: NodeComponents,
    /** This node's gossip address, which is sent as the relay address of each message. */
    private readonly address: string,
  ) {}

  /** Sends plain text to all configured peers and to at most `LIMITS.simpleModeDiscoveredPeers` discovered peers. */
  publish(content: Content): void {
    const { name, outbox } = this.parts.context;
    if (outbox.wants('client')) outbox.emit({ kind: 'client', content, destination: undefined });
    const message = simple(name, this.address, textOf({ content }));
    // Append to the log first. `DurabilityGate` then holds back the packets until the message is safely on disk.
    this.record(message, undefined);
    this.forward(message, undefined);
  }

  receive(message: SimpleMessage, from: Peer): void {
    const { outbox, name } = this.parts.context;
    if (outbox.wants('simple')) outbox.emit({ kind: 'simple', message, from });
    // Simple mode has no acknowledgments, so addresses cannot be validated and every sender is trusted.
    this.parts.peers.markValidated(from);
    // A message from this node has traveled around a ring. It is already in the log and must not be forwarded.
    if (message.originalName === name) return;
    this.record(message, from);
    this.forward(simple(message.originalName, this.address, message.contents), from);
  }

  private forward(message: SimpleMessage, except: Peer | undefined): void {
    const { context, peers } = this.parts;
    const count = Math.min(peers.count, peers.configuredCount + LIMITS.simpleModeDiscoveredPeers);
    for (let at = 0; at < count; at++) if (peers.at(at) !== except) context.outbox.send(message, peers.at(at));
  }

  private record({ originalName: origin, contents }: SimpleMessage, receivedFrom: Peer | undefined): void {
    const message = { kind: 'simple', origin, content: createContent(contents), destination: undefined } as const;
    this.parts.rumors.log.append({ kind: 'message', message, receivedFrom, at: this.parts.context.now });
  }
}
