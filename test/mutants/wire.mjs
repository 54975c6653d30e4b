// Mutants of the packet codec and of encryption.

/**
 * Each entry is a name, a file in src/wire, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const WIRE = [
  [
    'own-datagrams-are-accepted',
    'endpoint.ts',
    "if (this.options.isSelf(from)) return this.drop('own-address', from, bytes.length);",
    '',
  ],
  [
    'replies-are-sent-one-iteration-late',
    'endpoint.ts',
    'this.node.endIteration();\n    this.sendQueue.flush(this.node);',
    'this.sendQueue.flush(this.node);\n    this.node.endIteration();',
  ],
  ['fields-outside-rumor-are-forwarded', 'endpoint.ts', 'if (!isSingleCanonicalField(datagram)) return;', ''],
  ['varint-before-rumor-is-read-as-length', 'codec.ts', '(reader.tag() & 7) !== WireType.bytes', 'reader.tag() < 0'],
  [
    'course-nodes-receive-bundles',
    'endpoint.ts',
    "packet.kind === 'rumor' && node.peerHasCapability(to, Capability.bundles)",
    "packet.kind === 'rumor'",
  ],
  [
    'reference-nodes-receive-course-dialect',
    'endpoint.ts',
    'return encode(packet, node.peerDialect(to));',
    "return encode(packet, 'course');",
  ],
  [
    'cached-status-is-never-refreshed',
    'endpoint.ts',
    'if (packet !== this.lastStatus) this.lastStatusBytes',
    'if (this.lastStatus === undefined) this.lastStatusBytes',
  ],
  [
    'data-packets-wait-for-end-of-iteration',
    'endpoint.ts',
    "if (isDataPacket(packet)) this.send(packet, encode(packet, 'course'), to);\n    else this.queue.add(packet, to);",
    'this.queue.add(packet, to);',
  ],
  ['rumor-is-dropped-at-bundle-boundary', 'endpoint.ts', 'from = index;', 'from = index + 1;'],
  ['bundle-exceeds-size-limit', 'endpoint.ts', 'bytes + size > maxBytes', 'bytes > maxBytes'],
  ['tree-packet-is-dropped-after-full-datagram', 'endpoint.ts', 'if (isTreeAlone) send(tree);', ''],
  [
    'slab-overwrites-sent-datagrams',
    'slab.ts',
    'slab = new Uint8Array(SLAB_BYTES);\n    slabUsed = 0;',
    'slabUsed = 0;',
  ],
  [
    'reference-status-is-detected-as-course',
    'status-message.ts',
    'route = reader.name();',
    'route = reader.name() || undefined;',
  ],
  [
    'series-is-hashed-in-wrong-order',
    'rumor-signatures.ts',
    'for (let index = series.length - 1; index > 0; index--)',
    'for (let index = 1; index < series.length; index++)',
  ],
  [
    'previous-hash-length-is-not-validated',
    'rumor-signatures.ts',
    'return previousHash.length === (previousId === 0 ? 0 : HASH_BYTES)\n    ?',
    'return previousHash.length >= 0 ?',
  ],
  [
    'decode-cache-compares-only-length',
    'decode-cache.ts',
    'bytesEqual(known.bytes, bytes)',
    'known.bytes.length === bytes.length',
  ],
  [
    'explain-accepts-invalid-packet',
    'explain.ts',
    "packet.kind === 'bundle' || isPathPacket(packet) ? undefined : validatePacket(packet)",
    'undefined',
  ],
  [
    'replayed-datagrams-are-accepted',
    'encryption/session.ts',
    "if (!this.window.isFresh(counter)) return 'replayed';",
    '',
  ],
  [
    'forged-counter-moves-the-replay-window',
    'encryption/session.ts',
    "if (plaintext === undefined) return 'forged';",
    "if (plaintext === undefined) return (this.window.add(counter), 'forged');",
  ],
  [
    'replay-window-accepts-old-counters',
    'encryption/session.ts',
    'if (word <= this.newestWord - WINDOW_WORDS) return false;',
    'if (word <= this.newestWord - WINDOW_WORDS) return true;',
  ],
  [
    'both-directions-share-a-key',
    'encryption/handshake.ts',
    '`peerster ${purpose} ${this.cluster}`',
    '`peerster ${this.cluster}`',
  ],
  ['cookie-ignores-the-address', 'encryption/handshake.ts', 'COOKIE_PERIOD_MS)} ${address}`', 'COOKIE_PERIOD_MS)}`'],
  ['cookie-never-expires', 'encryption/handshake.ts', '${Math.floor(now / COOKIE_PERIOD_MS)} ', ''],
  [
    'cookie-survives-a-restart',
    'encryption/handshake.ts',
    'crypto.randomBytes(CLUSTER_KEY_BYTES)',
    'new Uint8Array(CLUSTER_KEY_BYTES)',
  ],
  [
    'cookie-creates-a-second-session',
    'encryption/handshake.ts',
    "if (this.usedCookies.has(readUint32(nonces, 0))) return 'replayed';",
    '',
  ],
  [
    'reflected-hello-is-answered',
    'encryption/handshake.ts',
    "if (isSameSecret(theirs.subarray(FRESH_BYTES), this.processId)) return 'own-address';",
    '',
  ],
  [
    'hello-reply-is-not-authenticated',
    'encryption/handshake.ts',
    'if (!this.hasValidMac(reply, key, nonce)) return undefined;',
    '',
  ],
  [
    'relayed-hello-reply-wins-the-race',
    'encryption/encryption-layer.ts',
    'if (reply.isDirect) this.confirm',
    'if (reply) this.confirm',
  ],
  [
    'session-accepts-any-address',
    'encryption/encryption-layer.ts',
    'channel.peer.host !== from.host || channel.peer.port !== from.port',
    'false',
  ],
  [
    'silent-peer-gets-no-new-handshake',
    'encryption/encryption-layer.ts',
    'channel.isSilent = true;\n      this.requestHandshake(channel);',
    '',
  ],
  [
    'packets-are-never-acknowledged',
    'encryption/encryption-layer.ts',
    'if (hasPacket && channel.ackAt === NEVER)',
    'if (false)',
  ],
  ['recovery-keeps-the-lost-session', 'encryption/encryption-layer.ts', 'return session.isRecovery || ', 'return '],
  ['removed-key-keeps-its-sessions', 'encryption/encryption-layer.ts', '!this.keys.includes(parameters.key)', 'false'],
  [
    'sessions-stay-on-the-old-first-key',
    'encryption/encryption-layer.ts',
    'return current.parameters.key !== this.keys[0] || ',
    'return ',
  ],
  [
    'exhausted-key-stays-in-use',
    'encryption/encryption-layer.ts',
    'if (session.sentCount >= this.maxDatagramsPerKey)',
    'if (false)',
  ],
];
