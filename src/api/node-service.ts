// The implementation of NodeService for one node. SendMessage is implemented in this file, and most other handlers are
// in the `methods` directory.

import type { CallContext } from 'nice-grpc-common';
import { fingerprint } from '../core/hashing/fingerprint.js';
import type { Node, PositionedEntry } from '../core/node.js';
import type {
  NodeServiceDefinition,
  SendMessageRequest,
  SendMessageResponse,
  ShutdownResponse,
} from '../gen/peerster/v1/node.js';
import { awaitRoute } from '../node/control/await-route.js';
import { awaitChange, type WaitOptions } from '../node/control/change-notifier.js';
import { cancelDownload } from '../node/control/follow-files.js';
import type { MessageRequest, NodeControl } from '../node/control/node-control.js';
import { apiError, type ErrorMessageBuilder } from './api-error.js';
import { describeNode, getVersionVector } from './methods/describe-node.js';
import { cancelSearch, downloadFile, listFiles, readFile, searchFiles, shareFile } from './methods/files.js';
import { awaitRumors, listMessages, toWaitOptions, watchRumors } from './methods/messages.js';
import { addPeer, announceRoute, listPeers, listRoutes, removePeer } from './methods/peers.js';
import { watchEvents } from './methods/watch-events.js';
import type { ServiceHandlers } from './rpc-method.js';
import { IdempotencyCache } from './server/idempotency-cache.js';
import type { ServiceContext } from './service-context.js';

/**
 * Callback that is invoked when the message in a SendMessage request is published. It runs once per message, even if
 * the request is retried or the response is never delivered.
 */
export type PublishListener = (request: SendMessageRequest) => void;

/** Creates the NodeService handlers for one node. */
export function createNodeService(
  context: ServiceContext,
  onPublish: PublishListener = () => {},
): ServiceHandlers<typeof NodeServiceDefinition> {
  const sender = new MessageSender(context, onPublish);
  return {
    getNode: () => ({ node: describeNode(context.control, context.version) }),
    sendMessage: (request, call) => sender.send(request, call),
    listMessages: (request, call) => listMessages(context, request, call),
    watchRumors: (request, call) => watchRumors(context, request, call),
    addPeer: (request, call) => addPeer(context, request, call),
    removePeer: (request, call) => removePeer(context, request, call),
    listPeers: (request, call) => listPeers(context, request, call),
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
    getVersionVector: () => getVersionVector(context),
    awaitRumors: (request, call) => awaitRumors(context, request, call),
    watchEvents: (request, call) => watchEvents(context, request, call),
    shutdown: () => shutdown(context),
  };
}

/** Closes the node in the next event-loop iteration, so that the response is sent first. */
function shutdown({ control }: ServiceContext): ShutdownResponse {
  setImmediate(() => control.close());
  return {};
}

/**
 * Implements SendMessage. Requests with the same request ID publish only one message. A call to a newly started node
 * waits until the node can assign rumor IDs. If the node has a data directory, the call also waits until the message
 * has been persisted.
 */
class MessageSender {
  private readonly responses = new IdempotencyCache<SendMessageResponse>();

  constructor(
    private readonly context: ServiceContext,
    private readonly onPublish: PublishListener,
  ) {
    const origin = context.control.info.name;
    for (const { requestId, fingerprint: request, id, position } of context.control.storage?.responses() ?? []) {
      // Build each response lazily, because there may be thousands and each may require a disk read.
      this.responses.restore(requestId, request, () =>
        Promise.resolve({ origin, id, resumeToken: resumeTokenAfter(context, id, position) }),
      );
    }
  }

  /**
   * Sends a message. Throws NO_ROUTE, INVALID_TEXT, TEXT_TOO_LONG, IDS_EXHAUSTED, INVALID_REQUEST, REQUEST_ID_REUSED,
   * DISK_FAILED, WRITE_FAILED or CLOSED. With `min_replicas`, it can also throw TOO_FEW_PEERS or TIMED_OUT.
   */
  send(request: SendMessageRequest, call: CallContext): Promise<SendMessageResponse> {
    return request.minReplicas > 1 ? this.sendReplicated(request, call) : this.publishOnce(request, call.signal);
  }

  /** Publishes a message, unless the request is a retry, and waits until `min_replicas` nodes have stored it. */
  private async sendReplicated(request: SendMessageRequest, call: CallContext): Promise<SendMessageResponse> {
    const { minReplicas, requestId } = request;
    const wait = toWaitOptions(request, call);
    checkMinReplicas(this.context.control, request);
    if (!this.responses.has(requestId)) {
      // Wait until the node has finished recovering the rumor IDs that it used before a restart. Otherwise, it might
      // reuse an ID, and a neighbor that has the older message with that ID would be counted as a replica.
      await this.awaitReplicas(0, minReplicas, ({ areIdsFinal }) => areIdsFinal, wait);
    }
    const response = await this.publishOnce(request, call.signal);
    await this.awaitReplicas(
      response.id,
      minReplicas,
      (node) => node.replication.countReplicas(response.id) >= minReplicas - 1,
      wait,
    );
    return response;
  }

  /**
   * Asks the neighbors to store this node's rumor `id`, and waits until `isDone` returns true. If `id` is 0, the
   * neighbors are only asked which rumors they have. Throws TIMED_OUT.
   */
  private async awaitReplicas(
    id: number,
    minReplicas: number,
    isDone: (node: Node) => boolean,
    wait: WaitOptions,
  ): Promise<void> {
    const { control, notifier } = this.context;
    const cancelRequest = control.command((node) =>
      node.replication.requestReplicas(id, id === 0 ? Number.POSITIVE_INFINITY : minReplicas - 1),
    );
    if (await awaitChange(control, notifier, () => control.query(isDone), wait).finally(cancelRequest)) return;
    const replicaCount = id === 0 ? 0 : 1 + control.query((node) => node.replication.countReplicas(id));
    const buildMessage: ErrorMessageBuilder = (term) =>
      id === 0
        ? `the message was not published because too few neighbors responded; it is safe to retry with the same ${term('request_id')}`
        : `${replicaCount} of ${minReplicas} nodes have stored the message so far; retry with the same ${term('request_id')} to keep waiting`;
    throw apiError('TIMED_OUT', buildMessage, { replicaCount: String(replicaCount), id: String(id) });
  }

  private publishOnce(message: SendMessageRequest, signal: AbortSignal): Promise<SendMessageResponse> {
    const { text, destination, requestId } = message;
    if (requestId === '') return this.publish(message, signal);
    // Retries share the result of the first call, so canceling that call must not cancel the publication. Use the
    // server's shutdown signal instead of the call's signal.
    const content = destination === '' ? text : `${destination}\0${text}`;
    const request = { requestId, fingerprint: fingerprint(content) };
    return this.responses.getOrRun(requestId, content, () =>
      this.publish(message, this.context.shutdownSignal, request),
    );
  }

  /** Publishes a message. If the node has storage, `request` is persisted with the message to deduplicate retries. */
  private async publish(
    message: SendMessageRequest,
    signal: AbortSignal,
    request?: MessageRequest,
  ): Promise<SendMessageResponse> {
    const { text, destination } = message;
    const { control, resumeTokenAt } = this.context;
    const { storage } = control;
    await control.ready(signal);
    if (destination !== '') await awaitRoute(control, message, signal);
    const { entry, position } = control.command((node) => {
      const publish = (): PositionedEntry =>
        destination === '' ? node.publish(text) : node.services.sendPrivate(text, destination);
      return storage === undefined || request === undefined ? publish() : storage.withRequest(request, publish);
    });
    this.onPublish(message);
    const response = { origin: entry.origin, id: entry.id, resumeToken: resumeTokenAt(position + 1) };
    if (storage === undefined) return response;
    const respondOnceSaved = (): Promise<SendMessageResponse> => storage.saved().then(() => response);
    return respondOnceSaved().catch((error: unknown) => {
      // The message is published but not yet persisted, for example because the disk is full. A retry must wait for the
      // write instead of publishing again.
      if (request !== undefined) this.responses.restore(request.requestId, request.fingerprint, respondOnceSaved);
      throw error;
    });
  }
}

/**
 * Validates `min_replicas`. Throws TOO_FEW_PEERS if the node has too few neighbors, and INVALID_REQUEST for simple and
 * private messages, which are not replicated.
 */
function checkMinReplicas(control: NodeControl, { minReplicas, destination }: SendMessageRequest): void {
  const { simple, neighbors } = control.query((node) => node);
  if (simple || destination !== '')
    throw apiError(
      'INVALID_REQUEST',
      (term) =>
        `${term('min_replicas')} cannot be used with ${simple ? 'simple' : 'private'} messages, which are not replicated`,
    );
  const peers = neighbors.length;
  if (minReplicas <= peers + 1) return;
  const buildMessage: ErrorMessageBuilder = (term) =>
    `${term('min_replicas')} is ${minReplicas}, but the maximum is ${peers + 1} (this node and its neighbors); request fewer replicas, or add peers`;
  throw apiError('TOO_FEW_PEERS', buildMessage, { peerCount: String(peers) });
}

/**
 * Returns the resume token after a message that was sent before a restart. Salvaging a damaged log renumbers its
 * entries, so if the message is no longer at `position`, the token points to the oldest entry instead.
 */
function resumeTokenAfter({ log, resumeTokenAt }: ServiceContext, id: number, position: number): string {
  const isMoved = position >= log.next || (position >= log.oldest && log.at(position).id !== id);
  return resumeTokenAt(isMoved ? log.oldest : position + 1);
}
