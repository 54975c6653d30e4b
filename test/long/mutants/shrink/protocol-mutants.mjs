// Mutants of the core that a random network detects and that `peerster network shrink` must reduce to a few nodes. Each
// mutant replaces one piece of text in one file. A replacement calls `shouldMutate()` just before it deviates from the
// correct behavior. That call records the time and returns whether the mutant is enabled.

/** @type {(name: string, file: string, find: string, replace: string) => import('../mutants.mjs').Mutant} */
const coreMutant = (name, file, find, replace) => ({
  name,
  file: `src/core/${file}`,
  find,
  replace: replace.replaceAll('shouldMutate()', 'globalThis.shouldMutate()'),
});

export const PROTOCOL_MUTANTS = [
  coreMutant(
    'an out-of-order rumor is accepted',
    'rumors/rumor-store.ts',
    'if (rumor.id > nextId) return this.bufferRumor(',
    'if (rumor.id > nextId && !shouldMutate()) return this.bufferRumor(',
  ),
  coreMutant(
    'the newest rumor is accepted again',
    'rumors/rumor-store.ts',
    'if (origin !== undefined && rumor.id < nextId) return',
    "if (origin !== undefined && rumor.id < nextId && !(rumor.id === nextId - 1 && rumor.kind === 'rumor' && shouldMutate())) return",
  ),
  coreMutant(
    'a buffered rumor counts as accepted before it is stored',
    'rumors/rumor-store.ts',
    'this.accept(origin, [due.rumor], due.from);',
    'if (shouldMutate()) origin.continueAt(due.rumor.id + 1), this.version++;\n    else this.accept(origin, [due.rumor], due.from);',
  ),
  coreMutant(
    'buffered rumors of two origins are mixed up',
    'rumors/rumor-store.ts',
    'this.reorderBuffer.take(name, origin.nextId,',
    // Use only known origins, because an unknown origin would crash the node instead of violating an invariant.
    'this.reorderBuffer.take(this.origins.find((other) => other !== origin && this.reorderBuffer.get(other.name, origin.nextId) && shouldMutate())?.name ?? name, origin.nextId,',
  ),
  coreMutant(
    'a node stores at most three origins',
    'rumors/origin-table.ts',
    'const existing = this.find(name);\n    if (',
    'const existing = this.find(name);\n    if (existing === undefined && this.origins.length >= 3 && shouldMutate()) return undefined;\n    if (',
  ),
  coreMutant(
    'route rumors enter the log',
    'rumors/rumor-store.ts',
    "if (rumor.kind === 'rumor') this.appendMessage(origin, rumor, from, routeCount);\n      else if",
    "if (rumor.kind === 'rumor' || shouldMutate()) this.appendMessage(origin, rumor.content ? rumor : { ...rumor, kind: 'rumor', content: { payload: '', attributes: { topic: '' }, size: 0 } }, from, routeCount);\n      else if",
  ),
  coreMutant(
    'the first rumor that a peer lacks is not sent to it',
    'delivery/vector-comparison.ts',
    'this.behind.push({ origin, from })',
    'this.behind.push({ origin, from: count > 1 && shouldMutate() ? from + 1 : from })',
  ),
  coreMutant(
    'a peer gets only the newest of its missing rumors',
    'delivery/vector-comparison.ts',
    'this.behind.push({ origin, from })',
    'this.behind.push({ origin, from: count > 2 && shouldMutate() ? from + count - 1 : from })',
  ),
  coreMutant(
    'the third rumor of an origin is not counted',
    'rumors/origin.ts',
    'this.nextId = next.id + 1;',
    'this.nextId = next.id === 3 && shouldMutate() ? next.id : next.id + 1;',
  ),
  coreMutant(
    'a peer that lacks all rumors of an origin gets none of them',
    'delivery/vector-comparison.ts',
    'if (count <= 0) return;',
    'if (count <= 0 || (from === 1 && shouldMutate())) return;',
  ),
  coreMutant(
    'a peer that lacks a single rumor does not get it',
    'delivery/vector-comparison.ts',
    'if (count <= 0) return;',
    'if (count <= 0 || (count === 1 && shouldMutate())) return;',
  ),
  coreMutant(
    'a neighbor that is added later is ignored',
    'peers/peers.ts',
    'if (this.isSelf(peer)) return undefined;',
    'if (this.isSelf(peer) || (this.context.now > 0 && shouldMutate())) return undefined;',
  ),
  coreMutant(
    'own rumors are sent once and never again',
    'delivery/vector-comparison.ts',
    'this.behind.push({ origin, from });',
    'if (origin.introducedBy === undefined && shouldMutate()) return;\n    this.behind.push({ origin, from });',
  ),
  coreMutant(
    'rumors older than two seconds are not sent again',
    'delivery/vector-comparison.ts',
    'this.behind.push({ origin, from });',
    `const lacked = origin.get(from);
    const entry = lacked && this.parts.rumors.recentEntry(lacked);
    if (entry !== undefined && entry.at < this.parts.context.now - 2_000 && shouldMutate()) return;
    this.behind.push({ origin, from });`,
  ),
  coreMutant(
    'a neighbor is ignored after a long absence',
    'delivery/delivery.ts',
    'this.parts.peers.markSynced(peer);',
    'if (hasReturned && shouldMutate()) return [];\n    this.parts.peers.markSynced(peer);',
  ),
  coreMutant(
    'an unresponsive neighbor is removed',
    'dissemination/anti-entropy.ts',
    'const silentPeer = delivery.findSilentPeer();',
    'const silentPeer = delivery.findSilentPeer();\n    if (silentPeer !== undefined && shouldMutate()) this.parts.peers.remove(silentPeer);',
  ),
  coreMutant(
    'anti-entropy stops after its first round',
    'dissemination/anti-entropy.ts',
    'this.parts.context.timers.arm(this, now + Math.ceil(wait));',
    'if (!shouldMutate()) this.parts.context.timers.arm(this, now + Math.ceil(wait));',
  ),
  coreMutant(
    'anti-entropy goes to the same neighbor each time',
    'dissemination/anti-entropy.ts',
    'const peer = this.parts.peers.pick(this.lastPeer) ?? this.lastPeer;',
    'const peer = this.lastPeer !== undefined && this.parts.peers.count > 1 && shouldMutate() ? this.lastPeer : (this.parts.peers.pick(this.lastPeer) ?? this.lastPeer);',
  ),
  coreMutant(
    'a timer that is due while the node is down is lost',
    'protocol/timers.ts',
    'due.timer.fire(now);',
    'if (!(now - due.deadline > 200 && shouldMutate())) due.timer.fire(now);',
  ),
  coreMutant(
    'a node that has lost its state does not recover its own rumors',
    'rumors/rumor-store.ts',
    'if (rumor.id > nextId) return this.bufferRumor(',
    "if (this.isOwnOrigin(rumor.origin) && rumor.id >= nextId && shouldMutate()) return 'known';\n    if (rumor.id > nextId) return this.bufferRumor(",
  ),
];
