import { fingerprint } from '../hashing/fingerprint.js';
import type { Context, PacketRouter, Peer } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type PrivateMessage, privateMessage } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import type { Log } from '../rumors/log.js';

interface MessageRouter extends PacketRouter {
  /** Whether there is a way to the node of this name. */
  hasRoute(destination: string): boolean;
}

/** Private messages: texts for one node (docs/protocol.md, M). Both sides keep them in their logs. */
export class PrivateMessages {
  private duplicates: DuplicateFilter | undefined = undefined;
  private idRandom: Random | undefined = undefined;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly router: MessageRouter,
    private readonly log: Log,
  ) {}

  /** Returns the text's position in the log. Throws NO_ROUTE. */
  send(text: string, destination: string): number {
    const { outbox, name, random } = this.context;
    if (outbox.wants('client')) outbox.emit({ kind: 'client', text, destination });
    this.idRandom ??= random.fork('private');
    const id = 1 + this.idRandom.below(LAST_ID);
    if (!this.router.hasRoute(destination)) throw noRoute(destination, name);
    const position = this.record(name, text, destination, undefined); // first: what is not saved yet must not leave
    this.router.send(privateMessage(name, id, text, destination, this.settings.hopLimit));
    return position;
  }

  /** One for this node came. Returns why it changes nothing, if so. */
  receive(message: PrivateMessage, from: Peer): DropReason | undefined {
    const { outbox, name } = this.context;
    this.duplicates ??= new DuplicateFilter();
    if (this.duplicates.isDuplicate(message)) return 'duplicate';
    if (outbox.wants('private')) outbox.emit({ kind: 'private', message, from });
    this.record(message.origin, message.text, name, from);
    return undefined;
  }

  private record(origin: string, text: string, destination: string, via: Peer | undefined): number {
    return this.log.append({
      kind: 'private',
      origin,
      id: 0,
      text,
      destination,
      receivedFrom: via,
      at: this.context.now,
    });
  }
}

/** Ids are drawn from 1 to this: they only have to differ from those of a moment before, also after a restart. */
const LAST_ID = 2 ** 32 - 1;

function noRoute(destination: string, ownName: string): PeersterError {
  const reason =
    destination === ownName
      ? 'the destination is this node'
      : 'no packet from that node has been received yet; wait for it to publish, search or reply to a search, or start it with -rtimer';
  return new PeersterError('NO_ROUTE', `no route to "${destination}": ${reason}`, { destination });
}

/** Recognizes copies of a private message that the network made, by its id. Only nodes of this program give it one. */
class DuplicateFilter {
  private readonly seen = new Set<number>();

  /** Whether the message came before; notes that it has come. */
  isDuplicate({ origin, id, text }: PrivateMessage): boolean {
    if (id === 0) return false;
    const key = fingerprint(`${id}:${origin}:${text}`);
    if (this.seen.has(key)) return true;
    this.seen.add(key);
    if (this.seen.size > LIMITS.privateMessageIds) this.seen.delete(this.seen.keys().next().value as number);
    return false;
  }
}
