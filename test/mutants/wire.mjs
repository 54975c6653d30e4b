// Mutants of the packet codec.

/**
 * Each entry is a name, a file in src/wire, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const WIRE = [
  [
    'node-takes-its-own-datagrams',
    'endpoint.ts',
    "if (this.options.isSelf(from)) return this.drop('own-address', from, bytes.length);",
    '',
  ],
  [
    'answers-leave-a-turn-too-late',
    'endpoint.ts',
    'this.node.endIteration();\n    this.sendQueue.flush(this.node);',
    'this.sendQueue.flush(this.node);\n    this.node.endIteration();',
  ],
  ['what-came-beside-a-rumor-is-passed-on', 'endpoint.ts', 'if (!hasOnlyMessage(datagram)) return;', ''],
  [
    'number-before-a-rumor-is-taken-for-its-length',
    'codec.ts',
    '(reader.tag() & 7) !== WireType.bytes',
    'reader.tag() < 0',
  ],
  [
    'course-nodes-get-bundles',
    'endpoint.ts',
    "packet.kind === 'rumor' && node.peerHasCapability(to, Capability.bundles)",
    "packet.kind === 'rumor'",
  ],
  [
    'reference-nodes-get-the-text-as-destination',
    'endpoint.ts',
    'return encode(packet, node.peerDialect(to));',
    "return encode(packet, 'course');",
  ],
  [
    'old-vector-is-sent-for-ever',
    'endpoint.ts',
    'if (packet !== this.lastStatus) this.lastStatusBytes',
    'if (this.lastStatus === undefined) this.lastStatusBytes',
  ],
  [
    'blocks-of-files-wait-for-the-end-of-the-turn',
    'endpoint.ts',
    "if (isDataPacket(packet)) this.send(packet, encode(packet, 'course'), to);\n    else this.queue.add(packet, to);",
    'this.queue.add(packet, to);',
  ],
  ['rumor-is-lost-where-a-datagram-is-full', 'endpoint.ts', 'from = index;', 'from = index + 1;'],
  ['bundle-is-longer-than-allowed', 'endpoint.ts', 'bytes + size > maxBytes', 'bytes > maxBytes'],
  ['tree-is-lost-beside-a-full-datagram', 'endpoint.ts', 'if (isTreeAlone) send(tree);', ''],
  [
    'sent-datagrams-are-written-over',
    'codec.ts',
    'slab = new Uint8Array(SLAB_BYTES);\n    slabUsed = 0;',
    'slabUsed = 0;',
  ],
  [
    'status-of-a-reference-node-looks-like-one-of-the-course',
    'status-message.ts',
    'route = reader.name();',
    'route = reader.name() || undefined;',
  ],
  [
    'series-is-signed-before-it-is-whole',
    'rumor-signatures.ts',
    'for (let index = series.length - 1; index > 0; index--)',
    'for (let index = 1; index < series.length; index++)',
  ],
  [
    'chain-may-leave-out-the-text-before',
    'rumor-signatures.ts',
    'return previousHash.length === (previousId === 0 ? 0 : HASH_BYTES)\n    ?',
    'return previousHash.length >= 0 ?',
  ],
  [
    'datagram-is-taken-for-another-of-its-length',
    'decode-cache.ts',
    'bytesEqual(known.bytes, bytes)',
    'known.bytes.length === bytes.length',
  ],
  [
    'refused-packet-is-explained-as-accepted',
    'explain.ts',
    "packet.kind === 'bundle' ? undefined : validatePacket(packet)",
    'undefined',
  ],
];
