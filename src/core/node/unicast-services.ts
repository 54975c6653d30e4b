import type { Parts } from '../dissemination/dissemination.js';
import type { OwnFile } from '../files/catalog.js';
import type { FileHost } from '../files/file-host.js';
import { Files } from '../files/files.js';
import type { Peer } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import type { DataReply, DataRequest, SearchRequest, UnicastPacket } from '../protocol/packet.js';
import { checkText } from '../protocol/validity.js';
import type { Published } from '../rumors/log.js';
import { SearchFlood, SearchRequestHandler } from '../search/search-requests.js';
import { MatchIndex, Searches } from '../search/searches.js';
import { PrivateMessages } from '../unicast/private-messages.js';
import { Router } from '../unicast/router.js';
import type { RoutingTable } from '../unicast/routing-table.js';

/** Private messages, searches and files: everything sent to one node by its name. Created on first use: most nodes only spread rumors. */
export class UnicastServices {
  /** What searches found, for downloads. */
  readonly matchIndex = new MatchIndex();
  private readonly router: Router;
  private readonly privateMessages: PrivateMessages;
  private readonly ownSearches: Searches;
  private readonly searchRequestHandler: SearchRequestHandler;
  /** Made when the node is told to share or to get something, or begins with chunks of an earlier run: who has no files opens no store. */
  private fileSharing: Files | undefined = undefined;

  constructor(
    private readonly parts: Parts,
    private readonly routes: RoutingTable,
    private readonly fileHost: ((name: string) => FileHost) | undefined,
    private readonly isSimple: boolean,
  ) {
    const { context, settings, peers, rumors } = parts;
    const flood = new SearchFlood(context, peers);
    this.router = new Router(context, routes, peers, Math.max(settings.hopLimit, LIMITS.hops));
    this.privateMessages = new PrivateMessages(context, settings, this.router, rumors.log);
    this.ownSearches = new Searches(context, settings, flood, this.matchIndex);
    this.searchRequestHandler = new SearchRequestHandler(context, settings, this.router, flood, this, peers);
  }

  /** Sends a text to one node. Throws INVALID_TEXT, TEXT_TOO_LONG, NO_ROUTE, and DISK_FAILED while the disk of the log is full. */
  sendPrivate(text: string, destination: string): Published {
    checkText(text);
    this.parts.rumors.log.checkRoom();
    const [called = destination] = this.routes.destinationsCalled([destination]);
    const position = this.privateMessages.send(text, called);
    return { entry: this.parts.rumors.log.at(position), position };
  }

  /** Throws INVALID_STATE in simple mode. */
  get searches(): Searches {
    if (this.isSimple)
      throw new PeersterError(
        'INVALID_STATE',
        'search is not available in simple mode; start the node without -simple',
      );
    return this.ownSearches;
  }

  /** Throws UNSUPPORTED. */
  get files(): Files {
    if (this.fileSharing !== undefined) return this.fileSharing;
    const { context, settings } = this.parts;
    if (this.fileHost === undefined)
      throw new PeersterError('UNSUPPORTED', 'file sharing is not available: this node has no file storage');
    const finder = {
      holders: (metahash: string) => this.matchIndex.holders(metahash),
      seek: (metahash: string) => void (this.isSimple || this.ownSearches.seek(metahash)),
    };
    this.fileSharing = new Files(context, settings, this.fileHost(context.name), this.router, finder);
    return this.fileSharing;
  }

  /** What others can find here. */
  get own(): Iterable<OwnFile> {
    return this.fileSharing?.own ?? [];
  }

  receive(packet: UnicastPacket | SearchRequest, from: Peer): void {
    this.routes.learnReturn(packet.origin, from); // before it is answered
    const reason = this.dispatch(packet, from);
    if (reason !== undefined) this.parts.context.outbox.emit({ kind: 'dropped', reason, from, bytes: 0 });
  }

  /** Acts on a packet. Returns why it changed nothing, if so. */
  private dispatch(packet: UnicastPacket | SearchRequest, from: Peer): DropReason | undefined {
    if ((packet.kind === 'searchRequest' || packet.kind === 'dataRequest') && this.isAimedElsewhere(packet, from)) {
      this.checkAddress(packet.origin, from);
      return 'no-route';
    }
    if (packet.kind === 'searchRequest') return this.searchRequestHandler.receive(packet, from);
    if (packet.destination !== this.parts.context.name) return this.forward(packet);
    switch (packet.kind) {
      case 'private':
        return this.privateMessages.receive(packet, from);
      case 'searchReply':
        return this.ownSearches.receive(packet);
      case 'dataRequest':
      case 'dataReply':
        return this.receiveData(packet, from);
    }
  }

  /** Whether the answers to a stranger's request would go to somebody else, who may not have asked for them. */
  private isAimedElsewhere({ origin }: DataRequest | SearchRequest, from: Peer): boolean {
    const { peers } = this.parts;
    return peers.isStranger(from) && this.routes.nextHop(origin) !== from;
  }

  /** Sends a stranger the newest rumor of an origin, which it may hold: it is a stranger no longer once it has acknowledged it. */
  private checkAddress(origin: string, stranger: Peer): void {
    const known = this.parts.rumors.find(origin);
    const newest = known?.get(known.nextId - 1);
    if (newest !== undefined) this.parts.context.outbox.send(newest, stranger);
  }

  private receiveData(packet: DataRequest | DataReply, from: Peer): DropReason | undefined {
    if (this.fileSharing === undefined) return packet.kind === 'dataRequest' ? 'not-found' : 'unsolicited';
    return this.fileSharing.receive(packet, from);
  }

  /** What others write in this node's own name goes to no stranger: it would pass for a request of its user, which has no limit. */
  private forward(packet: UnicastPacket): DropReason | undefined {
    const { context, peers } = this.parts;
    const nextHop = this.routes.nextHop(packet.destination);
    if (packet.origin === context.name && nextHop !== undefined && peers.isStranger(nextHop)) return 'duplicate';
    const hopOrReason = this.router.send(packet);
    return typeof hopOrReason === 'string' ? hopOrReason : undefined;
  }
}
