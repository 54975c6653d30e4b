// Address translation for nodes on real sockets. Such a node reaches each neighbor at an address that belongs to the
// link, and that no other node can use. API clients see only gossip addresses instead, as in an emulated network.

import type { Interceptor } from '../../../api/intercept.js';
import { mapStream } from '../../../api/rpc-method.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import type { PeerLinks } from '../../engines/engine.js';

/** Applies a node's peer changes to the network's links, and translates the addresses in its responses. */
export function translateAddresses(links: PeerLinks, node: number): Interceptor {
  const at =
    <Key extends string>(key: Key) =>
    <T extends Record<Key, string>>(each: T): T => ({ ...each, [key]: links.toGossipAddress(each[key]) });
  return {
    async addPeer({ address }, call, next) {
      const response = await next({ address: await links.changePeer(node, 'add', address) }, call);
      return { ...response, peer: response.peer && at('address')(response.peer) };
    },
    removePeer: async ({ address }, call, next) =>
      next({ address: await links.changePeer(node, 'remove', address) }, call),
    async join(request, call, next) {
      if (request.addresses.length > INPUT_LIMITS.joinAddresses.max) return next(request, call);
      const addresses = await Promise.all(request.addresses.map((each) => links.toSeedAddress(node, each)));
      const { reachedAddresses } = await next({ ...request, addresses }, call);
      return { reachedAddresses: reachedAddresses.map((each) => links.toGossipAddress(each)) };
    },
    listPeers: (request, call, next) =>
      next(request, call).then((page) => ({ ...page, peers: page.peers.map(at('address')) })),
    listMembers: (request, call, next) =>
      next(request, call).then((page) => ({ ...page, members: page.members.map(at('address')) })),
    listRoutes: (request, call, next) =>
      next(request, call).then((page) => ({ ...page, routes: page.routes.map(at('nextHop')) })),
    listMessages: (request, call, next) =>
      next(request, call).then((page) => ({ ...page, messages: page.messages.map(at('receivedFrom')) })),
    watchMembers: (request, call, next) =>
      mapStream(next(request, call), ({ event, ...rest }) => {
        if (event?.$case === 'snapshot') event.value.members = event.value.members.map(at('address'));
        if (event?.$case === 'change') event.value.member &&= at('address')(event.value.member);
        return { ...rest, event };
      }),
    watchRumors: (request, call, next) =>
      mapStream(next(request, call), ({ event, ...rest }) => {
        if (event?.$case === 'batch') event.value = { messages: event.value.messages.map(at('receivedFrom')) };
        return { ...rest, event };
      }),
    watchEvents: (request, call, next) =>
      mapStream(next(request, call), ({ payload, ...rest }) => {
        if (payload?.$case === 'event') payload.value = at('peer')(payload.value);
        return { ...rest, payload };
      }),
  };
}
