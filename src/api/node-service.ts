// The implementation of NodeService for one node. Most handlers are in the `methods` directory.

import { PeersterError } from '../core/protocol/errors.js';
import type { NodeServiceDefinition, ShutdownResponse } from '../gen/peerster/v1/node.js';
import { checkDrainReport, describeRemainingMessages, mayHaveLostMessages } from '../node/control/drain-report.js';
import { cancelDownload } from '../node/control/follow-files.js';
import { forceLeave, updateTags } from '../node/control/membership.js';
import { getScope } from './access/scope.js';
import { describeNode, getVersionVector } from './methods/describe-node.js';
import {
  cancelSearch,
  deleteFile,
  downloadFile,
  listFiles,
  readFile,
  searchFiles,
  shareFile,
} from './methods/files.js';
import { createMemberReaders, joinCluster } from './methods/members.js';
import { awaitRumors, listMessages, watchRumors } from './methods/messages.js';
import { addPeer, announceRoute, listPeers, listRoutes, removePeer } from './methods/peers.js';
import { giveUpMessages, MessageSender, type PublishListener } from './methods/send.js';
import { watchEvents } from './methods/watch-events.js';
import type { ServiceHandlers } from './rpc-method.js';
import type { ServiceContext } from './service-context.js';

/** Creates the NodeService handlers for one node. */
export function createNodeService(
  context: ServiceContext,
  onPublish: PublishListener = () => {},
): ServiceHandlers<typeof NodeServiceDefinition> {
  const sender = new MessageSender(context, onPublish);
  return {
    getNode: (_, call) => ({ node: describeNode(context.control, context.version), scope: getScope(call) }),
    sendMessage: (request, call) => sender.send(request, call),
    batchSendMessages: (request, call) => sender.sendBatch(request, call),
    giveUpMessages: (request, call) => giveUpMessages(context, request, call),
    listMessages: (request, call) => listMessages(context, request, call),
    watchRumors: (request, call) => watchRumors(context, request, call),
    addPeer: (request, call) => addPeer(context, request, call),
    removePeer: (request, call) => removePeer(context, request, call),
    listPeers: (request, call) => listPeers(context, request, call),
    ...createMemberReaders(context),
    join: (request, call) => joinCluster(context, request, call),
    updateTags: ({ tags, removeKeys }) => ({ tags: updateTags(context.control, tags, removeKeys) }),
    forceLeave: ({ name }) => {
      forceLeave(context.control, name);
      return {};
    },
    searchFiles: (request, call) => searchFiles(context, request, call),
    cancelSearch: (request, call) => cancelSearch(context, request, call),
    listRoutes: (request, call) => listRoutes(context, request, call),
    announceRoute: (request, call) => announceRoute(context, request, call),
    shareFile: (requests, call) => shareFile(context, requests, call),
    listFiles: (request, call) => listFiles(context, request, call),
    downloadFile: (request, call) => downloadFile(context, request, call),
    readFile: (request, call) => readFile(context, request, call),
    cancelDownload: ({ metahash }) => {
      cancelDownload(context.control, metahash);
      return {};
    },
    deleteFile: (request, call) => deleteFile(context, request, call),
    getVersionVector: () => getVersionVector(context),
    awaitRumors: (request, call) => awaitRumors(context, request, call),
    watchEvents: (request, call) => watchEvents(context, request, call),
    shutdown: ({ brief }) => shutdown(context, brief),
  };
}

/**
 * Drains and closes the node. A real node closes in the next event-loop iteration, so that the response is sent first.
 * An emulated node closes before the response, because its departure from a cluster advances virtual time, and the
 * caller's next command would race with the clock.
 */
async function shutdown({ control }: ServiceContext, isBrief: boolean): Promise<ShutdownResponse> {
  const report = await control.drain(isBrief);
  const cause = control.closing.aborted ? (control.closing.reason as Error).message : 'the node is paused';
  if (control.clock.isVirtual) await control.leave();
  else setImmediate(() => void control.leave());
  if (report === undefined)
    throw new PeersterError('CLOSED', `the handover was cut short, so unconfirmed messages may be lost: ${cause}`);
  checkDrainReport(report);
  if (!mayHaveLostMessages(report)) return { notes: [] };
  return { notes: [`node "${control.query(({ name }) => name)}" ${describeRemainingMessages(report)}`] };
}
