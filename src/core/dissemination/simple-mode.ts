import type { Peers } from '../peers/peers.js';
import type { Context, Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { type SimpleMessage, simple } from '../protocol/packet.js';
import type { Log } from '../rumors/log.js';

/** Simple mode (section S of docs/protocol.md): every text goes to every neighbor, without memory. Meant for trees and rings. */
export class SimpleMode {
  constructor(
    private readonly context: Context,
    private readonly peers: Peers,
    private readonly log: Log,
    /** Our address as others should write it. */
    private readonly address: string,
  ) {}

  /** Returns the position of the text in the log. */
  publish(text: string): number {
    const message = simple(this.context.name, this.address, text);
    const position = this.record(message, undefined); // first: what is not saved yet must not leave
    this.forward(message, undefined);
    return position;
  }

  receive(message: SimpleMessage, from: Peer): void {
    const { outbox, name } = this.context;
    if (outbox.wants('simple')) outbox.emit({ kind: 'simple', message, from });
    this.peers.trust(from); // nothing is ever acknowledged in this mode
    // Our own message that came back round a ring goes no further and is in the log already.
    if (message.originalName === name) return;
    this.record(message, from);
    this.forward(simple(message.originalName, this.address, message.contents), from);
  }

  private forward(message: SimpleMessage, except: Peer | undefined): void {
    const count = Math.min(this.peers.count, this.peers.configuredCount + LIMITS.simpleModeDiscoveredPeers);
    for (let at = 0; at < count; at++)
      if (this.peers.at(at) !== except) this.context.outbox.send(message, this.peers.at(at));
  }

  private record(message: SimpleMessage, from: Peer | undefined): number {
    const { originalName, contents } = message;
    return this.log.append({
      kind: 'simple',
      origin: originalName,
      id: 0,
      text: contents,
      destination: undefined,
      receivedFrom: from,
      at: this.context.now,
    });
  }
}
