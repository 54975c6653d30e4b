// Mutants of the packet codec.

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
];
