import type { CallContext } from 'nice-grpc-common';
import { fingerprint } from '../core/hashing/fingerprint.js';
import type { Node, PositionedEntry } from '../core/node.js';
import type {
  NodeServiceDefinition,
  SendMessageRequest,
  SendMessageResponse,
  ShutdownResponse,
} from '../gen/peerster/v1/node.js';
import { awaitChange, type WaitOptions } from '../node/control/change-notifier.js';
import { cancelDownload } from '../node/control/follow-files.js';
import type { MessageRequest, NodeControl } from '../node/control/node-control.js';
import { type ApiSentence, apiError } from './api-error.js';
import type { Handlers } from './method.js';
import { describeNode, getVersionVector } from './methods/describe-node.js';
import { cancelSearch, downloadFile, listFiles, readFile, searchFiles, shareFile } from './methods/files.js';
import { awaitRumors, listMessages, waitOf, watchRumors } from './methods/messages.js';
import { addPeer, announceRoute, listPeers, listRoutes, removePeer } from './methods/peers.js';
import { watchEvents } from './methods/watch-events.js';
import { IdempotencyCache } from './server/idempotency-cache.js';
import type { ServiceContext } from './service-context.js';

/** Called with the request whose message is published at this moment: once, whoever repeats it, and whatever becomes of the answer. */
export type OnPublish = (request: SendMessageRequest) => void;

/**
 * NodeService of one node: a line for each method. SendMessage stands below; the others have their files in `methods`.
 */
export function nodeService(
  context: ServiceContext,
  onPublish: OnPublish = () => {},
): Handlers<typeof NodeServiceDefinition> {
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

/** The answer leaves before the node begins to close. */
function shutdown({ control }: ServiceContext): ShutdownResponse {
  setImmediate(() => control.close());
  return {};
}

/**
 * SendMessage: publishes each text once, also where the request comes twice. A node that has just started waits until it may issue its first id; with a log
 * on disk, an answer waits until the message is saved.
 */
class MessageSender {
  private readonly answers = new IdempotencyCache<SendMessageResponse>();

  constructor(
    private readonly context: ServiceContext,
    private readonly onPublish: OnPublish,
  ) {
    const origin = context.control.info.name;
    for (const { requestId, fingerprint: request, id, position } of context.control.storage?.responses() ?? []) {
      // Read where it is asked for: there may be thousands, on a disk.
      this.answers.restore(requestId, request, () =>
        Promise.resolve({ origin, id, resumeToken: resumeTokenAfter(context, id, position) }),
      );
    }
  }

  /** Throws NO_ROUTE, INVALID_TEXT, TEXT_TOO_LONG, IDS_EXHAUSTED, INVALID_REQUEST, REQUEST_ID_REUSED, DISK_FAILED, WRITE_FAILED and CLOSED; with `min_replicas` TOO_FEW_PEERS and TIMED_OUT. */
  send(request: SendMessageRequest, call: CallContext): Promise<SendMessageResponse> {
    return request.minReplicas > 1 ? this.sendReplicated(request, call) : this.publishOnce(request, call.signal);
  }

  /** Publishes a text, and waits until so many nodes hold it. That of a repeat may be published already. */
  private async sendReplicated(request: SendMessageRequest, call: CallContext): Promise<SendMessageResponse> {
    const { minReplicas, requestId } = request;
    const wait = waitOf(request, call);
    checkMinReplicas(this.context.control, request);
    if (!this.answers.has(requestId)) {
      // Neighbors may hold another text under an id that this node has forgotten: that would pass for a copy.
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

  /** Sees to it that neighbors get the own rumor of an id, or for 0 say which they hold, until `holds`. Throws TIMED_OUT. */
  private async awaitReplicas(
    id: number,
    minReplicas: number,
    holds: (node: Node) => boolean,
    wait: WaitOptions,
  ): Promise<void> {
    const { control, notifier } = this.context;
    const callOff = control.command((node) =>
      node.replication.requestReplicas(id, id === 0 ? Number.POSITIVE_INFINITY : minReplicas - 1),
    );
    if (await awaitChange(control, notifier, () => control.query(holds), wait).finally(callOff)) return;
    const held = id === 0 ? 0 : 1 + control.query((node) => node.replication.countReplicas(id));
    const sentence: ApiSentence = (say) =>
      id === 0
        ? `the message was not published because too few neighbors responded; it is safe to retry with the same ${say('request_id')}`
        : `${held} of ${minReplicas} nodes have stored the message so far; retry with the same ${say('request_id')} to keep waiting`;
    throw apiError('TIMED_OUT', sentence, { replicaCount: String(held), id: String(id) });
  }

  private publishOnce(message: SendMessageRequest, signal: AbortSignal): Promise<SendMessageResponse> {
    const { text, destination, requestId } = message;
    if (requestId === '') return this.publish(message, signal);
    // The answer belongs to the id: that the first call is canceled must not fail its repeats.
    const content = destination === '' ? text : `${destination}\0${text}`;
    const request = { requestId, fingerprint: fingerprint(content) };
    return this.answers.answer(requestId, content, () => this.publish(message, this.context.ending, request));
  }

  /** `request`: kept together with the message, where a disk keeps them. */
  private async publish(
    message: SendMessageRequest,
    signal: AbortSignal,
    request?: MessageRequest,
  ): Promise<SendMessageResponse> {
    const { text, destination } = message;
    const { control, resumeTokenAt } = this.context;
    const { storage } = control;
    await control.ready(signal);
    const { entry, position } = control.command((node) => {
      const publish = (): PositionedEntry =>
        destination === '' ? node.publish(text) : node.services.sendPrivate(text, destination);
      return storage === undefined || request === undefined ? publish() : storage.withRequest(request, publish);
    });
    this.onPublish(message);
    const response = { origin: entry.origin, id: entry.id, resumeToken: resumeTokenAt(position + 1) };
    if (storage === undefined) return response;
    const answerOnceSaved = (): Promise<SendMessageResponse> => storage.saved().then(() => response);
    return answerOnceSaved().catch((error: unknown) => {
      // A full disk has not saved it yet: a repeat must not publish it again.
      if (request !== undefined) this.answers.restore(request.requestId, request.fingerprint, answerOnceSaved);
      throw error;
    });
  }
}

/** Throws TOO_FEW_PEERS, and INVALID_REQUEST for a text that no neighbor acknowledges. */
function checkMinReplicas(control: NodeControl, { minReplicas, destination }: SendMessageRequest): void {
  const { simple, neighbors } = control.query((node) => node);
  if (simple || destination !== '')
    throw apiError(
      'INVALID_REQUEST',
      (say) =>
        `${say('min_replicas')} cannot be used with ${simple ? 'simple' : 'private'} messages, which are not replicated`,
    );
  const peers = neighbors.length;
  if (minReplicas <= peers + 1) return;
  const sentence: ApiSentence = (say) =>
    `${say('min_replicas')} is ${minReplicas}, but the maximum is ${peers + 1} (this node and its neighbors); request fewer replicas, or add peers`;
  throw apiError('TOO_FEW_PEERS', sentence, { peerCount: String(peers) });
}

/** `resume_token` after a message of an earlier run. A log that was salvaged counts anew: what stands there now may be another one, and readers begin with the oldest. */
function resumeTokenAfter({ log, resumeTokenAt }: ServiceContext, id: number, position: number): string {
  const isMoved = position >= log.next || (position >= log.oldest && log.at(position).id !== id);
  return resumeTokenAt(isMoved ? log.oldest : position + 1);
}
