// A client that publishes to the pods of a cluster and records which messages were acknowledged.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isReady, list } from './cluster.mjs';
import { waitFor } from './host.mjs';

/** @type {typeof import('../../../clients/typescript/src/index.js')} */
const { MemberState, Node } = await import(new URL('../../../dist/client.js', import.meta.url).href);

/** Pause between two messages to one pod, in milliseconds. Five pods receive up to 100 messages per second. */
const SEND_INTERVAL_MS = 50;
const POLL_INTERVAL_MS = 250;
const CALL_TIMEOUT_MS = 20_000;

/**
 * Publishes to every pod from the moment that it is ready until it is deleted. Unlike a Service, the publisher keeps
 * using a pod that is terminating, because the last messages of a pod are the most likely to be lost. It does not set
 * `min_replicas`, and does not retry.
 */
export class Publisher {
  /** @type {string[]} */
  acknowledged = [];
  /** Number of acknowledged messages by pod UID. */
  #counts = new Map();
  /** The UIDs of the pods that currently exist. */
  #existing = new Set();
  #isRunning = true;
  #certificatesOf;
  #done;

  /** @param {(pod: any) => string} certificatesOf Returns the directory with the client certificates for a pod. */
  constructor(certificatesOf) {
    this.#certificatesOf = certificatesOf;
    this.#done = this.#followPods();
  }

  /** Waits until each pod has acknowledged another message. */
  async awaitProgress(pods) {
    const before = new Map(this.#counts);
    await waitFor('an acknowledgment from every pod', () =>
      pods.every(({ metadata: { uid } }) => this.#counts.get(uid) > (before.get(uid) ?? 0)),
    );
  }

  /** Waits until each pod has every message that has been acknowledged so far. Fails if a pod has a duplicate. */
  async assertDelivered(pods) {
    await this.awaitProgress(pods);
    const expected = [...this.acknowledged];
    for (const pod of pods) {
      const { name } = pod.metadata;
      const texts = await waitFor(`the acknowledged messages at ${name}`, async () => {
        const stored = await this.#readTexts(pod);
        const unique = new Set(stored);
        const missing = expected.filter((text) => !unique.has(text));
        assert.equal(missing.length, 0, `${missing.length} of ${expected.length} are missing, such as "${missing[0]}"`);
        return stored;
      });
      assert.equal(new Set(texts).size, texts.length, `${name} has delivered a message twice`);
    }
    console.log(`      each of ${pods.length} pods has all ${expected.length} acknowledged messages`);
  }

  /** Waits until each pod lists exactly the addresses of `pods` as live members. */
  async awaitMembers(pods) {
    const expected = pods.map(({ status }) => `${status.podIP}:5000`).sort();
    for (const pod of pods)
      await waitFor(`an accurate member list at ${pod.metadata.name}`, async () => {
        const members = await this.#call(pod, (node, options) =>
          node.members({ states: [MemberState.MEMBER_STATE_ALIVE] }, options),
        );
        assert.deepEqual(members.map(({ address }) => address).sort(), expected);
        return true;
      });
  }

  async stop() {
    this.#isRunning = false;
    await this.#done;
  }

  async #followPods() {
    const senders = new Map();
    while (this.#isRunning) {
      const pods = await list('pods');
      this.#existing = new Set(pods.map(({ metadata }) => metadata.uid));
      for (const pod of pods.filter(isReady))
        if (!senders.has(pod.metadata.uid)) senders.set(pod.metadata.uid, this.#publishTo(pod));
      await sleep(POLL_INTERVAL_MS);
    }
    await Promise.all(senders.values());
  }

  async #publishTo(pod) {
    const { name, uid } = pod.metadata;
    const node = this.#connect(pod);
    for (let number = 1; this.#isRunning && this.#existing.has(uid); number++) {
      const text = `message ${number} to ${name} (${uid})`;
      try {
        await node.send(text, { signal: AbortSignal.timeout(CALL_TIMEOUT_MS) });
        this.acknowledged.push(text);
        this.#counts.set(uid, (this.#counts.get(uid) ?? 0) + 1);
      } catch {
        // Calls fail while a pod stops. `awaitProgress` detects a pod that never accepts a message.
      }
      await sleep(SEND_INTERVAL_MS);
    }
    await node.close();
  }

  #readTexts(pod) {
    return this.#call(pod, async (node, options) => {
      const texts = [];
      for await (const { text } of node.messages({}, options)) texts.push(text);
      return texts;
    });
  }

  /** Calls `action` with a temporary connection to a pod, and with call options that set a timeout. */
  async #call(pod, action) {
    const node = this.#connect(pod);
    try {
      return await action(node, { signal: AbortSignal.timeout(CALL_TIMEOUT_MS) });
    } finally {
      await node.close();
    }
  }

  #connect(pod) {
    return Node.connect(`${pod.status.podIP}:10000`, { tls: this.#certificatesOf(pod) });
  }
}
