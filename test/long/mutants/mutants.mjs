// Deliberate bugs that violate safety properties, each with the test file that must detect it. Each mutant quotes the
// source code and must be updated when that code changes, so the list is limited to safety properties.

/**
 * @typedef {object} Mutant
 * @property {string} name
 * @property {string} file Path relative to the repository root.
 * @property {string} find Source text that occurs exactly once in the file.
 * @property {string} replace
 */

/** @type {readonly (Mutant & { testFile: string })[]} */
export const MUTANTS = [
  // No loss.
  {
    name: 'status-comparison-ignores-peer-ahead',
    file: 'src/core/delivery/vector-comparison.ts',
    find: 'if (nextId > origin.nextId) this.ahead.push(origin.want);',
    replace: 'if (nextId > origin.nextId) return;',
    testFile: 'test/core/broadcast/status.test.ts',
  },
  {
    name: 'unlisted-origin-is-not-repaired',
    file: 'src/core/delivery/vector-comparison.ts',
    find: 'this.listed.length === origins.length) return;',
    replace: 'status.want.length > 0) return;',
    testFile: 'test/core/broadcast/status.test.ts',
  },
  {
    name: 'ack-covers-one-id-too-many',
    file: 'src/core/delivery/sender/sender.ts',
    find: 'flight.indexOf(nextId)',
    replace: 'flight.indexOf(nextId + 1)',
    testFile: 'test/core/dissemination/mongering.test.ts',
  },
  {
    name: 'buffered-rumors-are-never-released',
    file: 'src/core/rumors/rumor-store.ts',
    find: 'this.accept(origin, [due.rumor], due.from);\n    return due;',
    replace: '    return undefined;\n    return due;',
    testFile: 'test/core/rumors/rumors.test.ts',
  },
  {
    name: 'unrecorded-id-is-served-as-route-rumor',
    file: 'src/core/rumors/origin.ts',
    find: 'if (start <= id) return this.lastRoute',
    replace: 'return this.lastRoute',
    testFile: 'test/core/history/lost-messages.test.ts',
  },
  {
    name: 'retention-leaves-first-retained-id-behind',
    file: 'src/node/storage/log/log-store.ts',
    find: 'this.raiseFirstId(origin, lastId + 1);',
    replace: ';',
    testFile: 'test/node/storage/route-rumors.test.ts',
  },
  {
    name: 'lost-message-range-is-not-recorded',
    file: 'src/core/rumors/origin.ts',
    find: '(this.knownHoles ??= new Holes()).set(range, kind);\n    if (this.knownHoles.list.length === 0) this.knownHoles = undefined;',
    replace: '',
    testFile: 'test/core/history/lost-messages.test.ts',
  },
  {
    name: 'rumor-is-dropped-at-bundle-boundary',
    file: 'src/wire/endpoint.ts',
    find: 'from = index;',
    replace: 'from = index + 1;',
    testFile: 'test/wire/endpoint.test.ts',
  },

  // The accounting of a sender. A leak eventually stops all traffic to a neighbor.
  {
    name: 'removed-cursor-keeps-bytes-in-flight',
    file: 'src/core/delivery/sender/rumor-sequence.ts',
    find: 'for (const { bytes } of spans ?? []) this.window.congestion.onDiscarded(bytes);',
    replace: '',
    testFile: 'test/core/delivery/streams.test.ts',
  },
  {
    name: 'closed-sequence-keeps-pool-bytes',
    file: 'src/core/delivery/sender/packet-sequence.ts',
    find: '...unsent])) this.end(entry);',
    replace: '...unsent])) entry.endedAt = this.reportedAt;',
    testFile: 'test/core/delivery/streams.test.ts',
  },

  // Order and no duplicates.
  {
    name: 'out-of-order-rumor-is-stored',
    file: 'src/core/rumors/rumor-store.ts',
    find: 'if (rumor.id > nextId) return this.bufferRumor(rumor, nextId, from);',
    replace: '',
    testFile: 'test/core/rumors/rumors.test.ts',
  },
  {
    name: 'duplicate-is-delivered-as-new',
    file: 'src/core/rumors/rumor-store.ts',
    find: 'rumor.id < nextId) return this.receiveOld(',
    replace: 'rumor.id < nextId - 1) return this.receiveOld(',
    testFile: 'test/core/rumors/rumors.test.ts',
  },
  {
    name: 'duplicate-private-message-is-delivered',
    file: 'src/core/unicast/duplicate-filter.ts',
    find: 'const seen = this.seenByOrigin.get(origin) ?? new Map<number, number>();',
    replace: 'const seen = new Map<number, number>();',
    testFile: 'test/core/unicast/private.test.ts',
  },
  {
    name: 'resumed-watch-repeats-message',
    file: 'src/api/watch-responses.ts',
    find: 'encodeBatchResponse(found, token, this.source)',
    replace:
      'encodeBatchResponse(found, encodeResumeTokenAfterPage(log, incarnation, { ...page, found: [], position }), this.source)',
    testFile: 'test/api/watch.test.ts',
  },

  // Durability.
  {
    name: 'stored-entry-kinds-are-renumbered',
    file: 'src/core/rumors/log-entry.ts',
    find: "['rumor', 'simple', 'private', 'gap']",
    replace: "['rumor', 'private', 'simple', 'gap']",
    testFile: 'test/node/storage/golden-directory.test.ts',
  },
  {
    name: 'confirmation-precedes-sync',
    file: 'src/core/delivery/progress-reporter.ts',
    find: 'durable.persistedEnd >= next',
    replace: 'next >= 0',
    testFile: 'test/core/delivery/replicas.test.ts',
  },
  {
    name: 'send-returns-before-sync',
    file: 'src/api/methods/send.ts',
    find: 'if (storage === undefined) return result;',
    replace: 'return result;',
    testFile: 'test/api/batch.test.ts',
  },
  {
    name: 'default-sync-mode-is-interval',
    file: 'src/node/udp/open-udp-node.ts',
    find: "options.sync ?? 'always'",
    replace: "options.sync ?? 'interval'",
    testFile: 'test/node/udp/udp-node.test.ts',
  },
  {
    name: 'node-continues-after-disk-failure',
    file: 'src/node/storage/node-storage.ts',
    find: 'if (store.failure !== undefined) return this.fail(store.failure);',
    replace: 'if (store.failure !== undefined) return;',
    testFile: 'test/node/storage/node-storage.test.ts',
  },
  {
    name: 'restored-backup-is-not-detected',
    file: 'src/node/storage/log/read-log.ts',
    find: 'if (last.size > 0 && newest?.head?.start.identity !== last.identity)',
    replace: "if (last.identity === 'none')",
    testFile: 'test/node/storage/log/log-directory.test.ts',
  },
  {
    name: 'restarted-peer-counts-as-replica',
    file: 'src/core/delivery/replica-tracker.ts',
    find: 'lastId) progress.saved?.delete(range);',
    replace: 'lastId) continue;',
    testFile: 'test/core/delivery/replicas.test.ts',
  },
  {
    name: 'only-copy-is-evicted-from-memory',
    file: 'src/core/delivery/backlog.ts',
    find: 'if (id < progress.replicatedEnd(own)) return false;',
    replace: 'return false;',
    testFile: 'test/core/delivery/backlog.test.ts',
  },
  {
    name: 'only-copy-is-deleted-from-disk',
    file: 'src/node/storage/log/retention.ts',
    find: 'if (store.getFirstKeptPosition() < next.position) break;',
    replace: '',
    testFile: 'test/node/storage/backlog.test.ts',
  },
  {
    name: 'publishers-never-wait',
    file: 'src/node/control/backpressure.ts',
    find: '!node.hasFullBacklog',
    replace: 'true',
    testFile: 'test/testbed/server/backpressure.test.ts',
  },

  // The delivery guarantees of a cluster. Each name starts with the property of the swarm simulation that fails.
  {
    name: 'delivery-stop-hands-over-nothing',
    file: 'src/core/broadcast/drain.ts',
    find: 'rumors.origins.map((origin) => [origin, origin.nextId])',
    replace: '[]',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'handover-stop-hides-the-loss',
    file: 'src/core/modes/default-mode.ts',
    find: 'readonly requiresHandover = true;',
    replace: 'readonly requiresHandover = false;',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'delivery-stop-omits-private-messages',
    file: 'src/core/broadcast/drain.ts',
    find: 'remainingMessages: rumors + privateCount,',
    replace: 'remainingMessages: rumors,',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'delivery-stopping-neighbor-counts-as-remaining',
    file: 'src/core/broadcast/drain.ts',
    find: 'if (this.isDraining(from)) return void',
    replace: 'if (false) return void',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'handover-stop-succeeds-without-private-messages',
    file: 'src/core/broadcast/drain.ts',
    find: 'this.countUnsaved(this.countUnconfirmed) + privateCount - storedCount;',
    replace: 'this.countUnsaved(this.countUnconfirmed);',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'needless-stop-failure-relayed-message-counts-as-unconfirmed',
    file: 'src/core/broadcast/drain.ts',
    find: 'const unconfirmed = this.countUnsaved(this.countUnconfirmed)',
    replace: 'const unconfirmed = this.countUnsaved(this.countPending)',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'rolling-restart-last-node-does-not-ask-again',
    file: 'src/core/broadcast/drain.ts',
    find: 'hasUnsaved && peers.hasHadContact ?',
    replace: 'false ?',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'private-messages-stay-parked',
    file: 'src/core/unicast/holder.ts',
    find: "if (result === 'found') this.parked.onFound(destination);",
    replace: '',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'private-messages-are-given-up-silently',
    file: 'src/core/unicast/holder.ts',
    find: "this.node.emit(destination, 'undelivered');",
    replace: '',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'download-ignores-content-that-its-node-has',
    file: 'src/core/files/download.ts',
    find: 'this.scheduler.cancelStored().some(({ part }) => part === undefined)',
    replace: 'false',
    testFile: 'test/core/files/downloads.test.ts',
  },
  {
    name: 'replicas-confirmation-expires-late',
    file: 'src/core/delivery/replica-tracker.ts',
    find: 'const CONFIRMATION_TTL_MS = 1_000;',
    replace: 'const CONFIRMATION_TTL_MS = 2_000;',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'replicas-one-discard-ends-the-wait',
    file: 'src/core/delivery/replica-tracker.ts',
    find: 'discardedCount > 0 && peers.known.length - discardedCount < wanted',
    replace: 'discardedCount > 0',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'history-plain-nodes-reuse-ids',
    file: 'src/testbed/scenario/scenario.ts',
    find: 'isCourseImplied ? COURSE_MODE : PLAIN_MODE',
    replace: 'COURSE_MODE',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'only-copy-backlog-has-no-recipient',
    file: 'src/core/delivery/progress-tracker.ts',
    find: 'hasRecipient(origin: Origin): boolean {',
    replace: 'hasRecipient(origin: Origin): boolean { return false;',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'needless-gap-members-are-not-asked',
    file: 'src/core/history/history.ts',
    find: "if (membership === undefined) return 'over';",
    replace: "return 'over';",
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'hasty-gap-silent-neighbors-are-not-awaited',
    file: 'src/core/history/history.ts',
    find: '.length >= peers.known.length;',
    replace: '.length >= 1;',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'hasty-gap-query-phase-is-halved',
    file: 'src/core/history/history.ts',
    find: 'now - wait.openedAt >= this.parts.settings.historyTimeout;',
    replace: 'now - wait.openedAt >= this.parts.settings.historyTimeout / 2;',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'needless-gap-skips-to-the-highest-start',
    file: 'src/core/history/history.ts',
    find: 'lowestStartOf([...sources, ...offers])',
    replace: 'Math.max(...sources.map(({ firstId }) => firstId))',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'false-failure-links-time-out-early',
    file: 'src/core/membership/links.ts',
    find: 'this.silentSince(link) + this.stretch * settings.linkTimeout',
    replace: 'this.silentSince(link) + settings.keepaliveInterval',
    testFile: 'test/simulation/swarm.test.ts',
  },
  {
    name: 'streams-have-no-congestion-control',
    file: 'src/core/peers/congestion.ts',
    find: 'readyAt(otherBytes: number): number {',
    replace: 'readyAt(otherBytes: number): number { return 0;',
    testFile: 'test/simulation/congestion/transfers.test.ts',
  },

  // Authentication and integrity.
  {
    name: 'replayed-datagrams-are-accepted',
    file: 'src/wire/encryption/session.ts',
    find: "if (!this.window.isFresh(counter)) return 'replayed';",
    replace: '',
    testFile: 'test/wire/encryption.test.ts',
  },
  {
    name: 'forged-counter-moves-the-replay-window',
    file: 'src/wire/encryption/session.ts',
    find: "if (plaintext === undefined) return 'forged';",
    replace: "if (plaintext === undefined) return (this.window.add(counter), 'forged');",
    testFile: 'test/wire/encryption.test.ts',
  },
  {
    name: 'both-directions-share-a-key',
    file: 'src/wire/encryption/handshake.ts',
    find: '`peerster ${purpose} ${this.cluster}`',
    replace: '`peerster ${this.cluster}`',
    testFile: 'test/wire/encryption.test.ts',
  },
  {
    name: 'hello-reply-is-not-authenticated',
    file: 'src/wire/encryption/handshake.ts',
    find: 'if (!this.hasValidMac(reply, key, nonce)) return undefined;',
    replace: '',
    testFile: 'test/wire/encryption.test.ts',
  },
  {
    name: 'removed-key-keeps-its-sessions',
    file: 'src/wire/encryption/encryption-layer.ts',
    find: '!this.keys.includes(parameters.key)',
    replace: 'false',
    testFile: 'test/wire/encryption.test.ts',
  },
  {
    name: 'revoked-token-keeps-stream-open',
    file: 'src/api/access/access-control.ts',
    find: 'if (scope !== undefined) this.trackCall(call, scope);',
    replace: '',
    testFile: 'test/api/access/access.test.ts',
  },
  {
    name: 'token-accepted-without-tls',
    file: 'src/api/access/access-control.ts',
    find: '|| (this.usesTls && !isEncrypted(socket))',
    replace: '',
    testFile: 'test/api/access/access.test.ts',
  },
  {
    name: 'chunk-hash-is-not-verified',
    file: 'src/core/files/files.ts',
    find: "if (data.length > CHUNK_BYTES || !bytesEqual(this.host.sha256(data), hashValue)) return 'bad-data';",
    replace: "if (data.length > CHUNK_BYTES) return 'bad-data';",
    testFile: 'test/core/files/downloads.test.ts',
  },

  // Amplification.
  {
    name: 'cookie-ignores-the-address',
    file: 'src/wire/encryption/handshake.ts',
    find: 'COOKIE_PERIOD_MS)} ${address}`',
    replace: 'COOKIE_PERIOD_MS)}`',
    testFile: 'test/wire/encryption.test.ts',
  },
  {
    name: 'unvalidated-peer-receives-strategy-message',
    file: 'src/core/dissemination/strategy-context.ts',
    find: 'peers.isUnvalidated(peer)',
    replace: 'false',
    testFile: 'test/core/dissemination/strategies.test.ts',
  },
  {
    name: 'status-replies-are-not-rate-limited',
    file: 'src/core/delivery/delivery.ts',
    find: '< settings.minStatusReplyInterval)',
    replace: '< 0)',
    testFile: 'test/core/broadcast/status.test.ts',
  },
  {
    name: 'search-budget-is-not-decremented',
    file: 'src/core/search/search-requests.ts',
    find: 'Math.max(0, budget - 1)',
    replace: 'Math.max(0, budget)',
    testFile: 'test/core/search/search-functions.test.ts',
  },

  // No PASS without evidence.
  {
    name: 'restart-erases-exit',
    file: 'src/testbed/checker/run-evidence.ts',
    find: 'this.currentFailures.delete(node);',
    replace: 'this.currentFailures.delete(node); this.exits.delete(node);',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'failed-action-is-ignored',
    file: 'src/testbed/checker/run-evidence.ts',
    find: 'this.firstActionError ??= error;\n    this.recordError(error);',
    replace: '',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'unsent-message-is-not-counted',
    file: 'src/testbed/checker/expected-deliveries.ts',
    find: '...unsent.map(({ node, submission',
    replace: '...unsent.slice(0, 0).map(({ node, submission',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'crash-hides-dropped-message',
    file: 'src/testbed/checker/run-evidence.ts',
    find: 'this.started.findStall(node, current.since)',
    replace: 'undefined',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'stop-erases-missed-deadline',
    file: 'src/testbed/checker/expected-deliveries.ts',
    find: 'if (!lastsPast(uptime, dueAt)) continue;',
    replace: 'if (uptime.until < Infinity) continue;',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'restart-erases-missed-deadline',
    file: 'src/testbed/checker/expected-deliveries.ts',
    find: 'if (!isInTime(delivery)) return delivery;',
    replace:
      'if (!isInTime(delivery) && uptime === uptimes.at(-1)) return delivery;\n    if (!isInTime(delivery)) continue;',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'unfinished-schedule-passes',
    file: 'src/testbed/checker/run-evidence.ts',
    find: 'this.unfinishedSchedule ??= reason;',
    replace: '',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'end-abandons-started-actions',
    file: 'src/testbed/runner/scenario-runner.ts',
    find: 'isDecided() || (await',
    replace: 'true || (await',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'origin-counts-as-recipient',
    file: 'src/testbed/checker/assertions.ts',
    find: 'source !== node',
    replace: 'true',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },
  {
    name: 'missing-evidence-excuses-unsent-message',
    file: 'src/testbed/checker/assertions.ts',
    find: ' && !hasOverdueMessages(run)',
    replace: '',
    testFile: 'test/testbed/runner/verdicts.test.ts',
  },

  // Confinement of untrusted files.
  {
    name: 'file-name-allows-path-traversal',
    file: 'src/core/files/base-name.ts',
    find: "const base = name.slice(Math.max(name.lastIndexOf('/'), name.lastIndexOf('\\\\')) + 1);",
    replace: 'const base = name;',
    testFile: 'test/core/files/downloads.test.ts',
  },
  {
    name: 'archive-file-count-is-unlimited',
    file: 'src/coursework/grader/unpack.ts',
    find: 'this.files += 1 + implied.length;',
    replace: '',
    testFile: 'test/coursework/grader/find-submissions.test.ts',
  },
];
