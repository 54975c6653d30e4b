// Address translation for nodes on real sockets. Such a node reaches each neighbor at an address that belongs to the
// link, and that no other node can use. API clients see only gossip addresses instead, as in an emulated network.

import type { CallContext } from 'nice-grpc-common';
import type { NodeRoute } from '../../../api/node-route.js';
import type { RequestBytes } from '../../../api/rpc-method.js';
import * as api from '../../../gen/peerster/v1/node.js';
import type { PeerChange } from '../../../node/control/node-control.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import type { PeerLinks } from '../../engines/engine.js';

interface Codec<Message> {
  decode(bytes: Uint8Array): Message;
  encode(message: Message): { finish(): Uint8Array };
}

/** Replaces the addresses in an encoded response. */
type Rewriter = (bytes: Uint8Array, translate: (address: string) => string) => Uint8Array;

/** Returns a rewriter for the address field `key` of the objects that `select` finds in a response. */
function rewriter<Message, Key extends string>(
  codec: Codec<Message>,
  key: Key,
  select: (response: Message) => readonly Record<Key, string>[],
): Rewriter {
  return (bytes, translate) => {
    const response = codec.decode(bytes);
    for (const each of select(response)) each[key] = translate(each[key]);
    return codec.encode(response).finish();
  };
}

/** The methods whose responses contain peer addresses, by name. */
const REWRITERS: Readonly<Record<string, Rewriter>> = {
  AddPeer: rewriter(api.AddPeerResponse, 'address', ({ peer }) => (peer === undefined ? [] : [peer])),
  ListPeers: rewriter(api.ListPeersResponse, 'address', ({ peers }) => peers),
  ListMembers: rewriter(api.ListMembersResponse, 'address', ({ members }) => members),
  WatchMembers: rewriter(api.WatchMembersResponse, 'address', ({ event }) =>
    event?.$case === 'snapshot'
      ? event.value.members
      : event?.$case === 'change' && event.value.member
        ? [event.value.member]
        : [],
  ),
  Join: (bytes, translate) => {
    const { reachedAddresses } = api.JoinResponse.decode(bytes);
    return api.JoinResponse.encode({ reachedAddresses: reachedAddresses.map(translate) }).finish();
  },
  ListRoutes: rewriter(api.ListRoutesResponse, 'nextHop', ({ routes }) => routes),
  ListMessages: rewriter(api.ListMessagesResponse, 'receivedFrom', ({ messages }) => messages),
  WatchRumors: rewriter(api.WatchRumorsResponse, 'receivedFrom', ({ event }) =>
    event?.$case === 'batch' ? event.value.messages : [],
  ),
  WatchEvents: rewriter(api.WatchEventsResponse, 'peer', ({ payload }) =>
    payload?.$case === 'event' ? [payload.value] : [],
  ),
};

/** The methods that change a node's peers, by name. */
const PEER_CHANGES: Readonly<Record<string, readonly [PeerChange, Codec<{ address: string }>]>> = {
  AddPeer: ['add', api.AddPeerRequest],
  RemovePeer: ['remove', api.RemovePeerRequest],
};

/** A route to a node on a real socket, which applies peer changes to the network's links and translates addresses. */
export class LinkedNodeRoute implements NodeRoute {
  constructor(
    private readonly route: NodeRoute,
    private readonly links: PeerLinks,
    private readonly node: number,
  ) {}

  async *call(path: string, requests: RequestBytes, context: CallContext): AsyncGenerator<Uint8Array> {
    const method = path.slice(path.lastIndexOf('/') + 1);
    const rewrite = REWRITERS[method];
    for await (const bytes of this.route.call(path, await this.prepare(method, requests), context))
      yield rewrite?.(bytes, (address) => this.links.toGossipAddress(address)) ?? bytes;
  }

  close(): void {
    this.route.close();
  }

  /** Applies the peer change that a request asks for, if any, and returns the request to forward to the node. */
  private async prepare(method: string, requests: RequestBytes): Promise<RequestBytes> {
    if (method === 'Join') return this.prepareJoin(requests);
    const [change, codec] = PEER_CHANGES[method] ?? [];
    const request = codec && tryDecode(codec, requests);
    if (change === undefined || codec === undefined || request === undefined) return requests;
    return codec.encode({ address: await this.links.changePeer(this.node, change, request.address) }).finish();
  }

  private async prepareJoin(requests: RequestBytes): Promise<RequestBytes> {
    const request = tryDecode(api.JoinRequest, requests);
    if (request === undefined || request.addresses.length > INPUT_LIMITS.joinAddresses.max) return requests;
    const addresses = await Promise.all(request.addresses.map((each) => this.links.toSeedAddress(this.node, each)));
    return api.JoinRequest.encode({ ...request, addresses }).finish();
  }
}

/** Decodes a request, or returns undefined if it is malformed. The node then reports the error. */
function tryDecode<Message>(codec: Codec<Message>, requests: RequestBytes): Message | undefined {
  try {
    return codec.decode(requests as Uint8Array);
  } catch {
    return undefined;
  }
}
