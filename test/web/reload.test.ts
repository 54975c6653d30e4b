// Checks that a page that reloads and seeks to a moment shows what a page showed that watched this moment live.

import { setImmediate } from 'node:timers/promises';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Network, NetworkEventKind } from '../../src/gen/web/peerster/v1alpha/network_pb.js';
import { Api } from '../../src/web/api/api.js';
import { describeTopology } from '../../src/web/network/caption-text.js';
import { findCutLinks } from '../../src/web/network/connectivity.js';
import { describeEvent, listEvents } from '../../src/web/network/event-list.js';
import { describeQuality } from '../../src/web/network/link-quality.js';
import { diagnoseRumor } from '../../src/web/network/missing-rumor.js';
import { parseLinkKey } from '../../src/web/network/model/changes.js';
import type { NetworkModel } from '../../src/web/network/model/network-model.js';
import { NetworkSession } from '../../src/web/network/session.js';
import { coverageOf, describeCoverage } from '../../src/web/network/spread-panel.js';
import { startTestServer } from '../testbed/server/test-server.js';
import { RandomHistory } from './random-history.js';

const STEPS = 25;
/** A frame that is long enough to finish any animation, in milliseconds. */
const LONG_FRAME_MS = 2_000;

/** Returns what the page derives from its model. Nodes are named, because their indexes differ between pages. */
function readPage({ model, displayedRumor }: NetworkSession) {
  const { nodes, now, displayedTopology: topology } = model;
  const nameLinks = (links: Iterable<string>) =>
    [...links].map((link) => nodes.namesOf(parseLinkKey(link)).sort().join()).sort();
  const present = nodes.sortByName(topology.states.flatMap((state, node) => (state === 'removed' ? [] : node)));
  const rumors = model.rumors.newest.filter(({ publishedAt }) => publishedAt <= now);
  return {
    now,
    caption: describeTopology(nodes, topology),
    nodes: present.map((node) => [nodes.nameOf(node), topology.states[node], model.positionOf(node)]),
    links: nameLinks(topology.links),
    cutLinks: nameLinks(findCutLinks(nodes, topology)),
    faults: [...topology.faults.values()].map(({ id, description }) => [id, description]),
    quality: describeQuality(model.faultsIn(topology), undefined),
    displayedRumor: displayedRumor?.key,
    rumors: rumors.map((rumor) => {
      const coverage = { ...coverageOf(rumor, topology.states, now), bound: undefined };
      const diagnosis = diagnoseRumor(model, rumor);
      return {
        key: rumor.key,
        publishedAt: rumor.publishedAt,
        replicas: rumor.countReplicas(topology.states, now),
        spread: describeCoverage(coverage, now - rumor.publishedAt),
        arrivals: present.map(
          (node) =>
            rumor.isStoredAt(node, now) && [rumor.arrivalAt(node, now), nodes.nameOf(rumor.senderAt(node, now))],
        ),
        explanation: [diagnosis.text, nameLinks(diagnosis.links)],
      };
    }),
    events: listEventsUntil(model, now),
  };
}

/** Lists single changes, because a later change can join the group of an earlier one. */
function listEventsUntil(model: NetworkModel, now: number): string[] {
  return [...listEvents(model)].flatMap((entry) => {
    if (entry.kind !== 'change') return entry.kind === 'publication' && entry.at <= now ? entry.rumor.key : [];
    const changes = entry.changes.filter(({ at }) => at <= now).reverse();
    return changes.map((change) => describeEvent({ ...entry, changes: [change] }, model));
  });
}

/** A session whose frames the test drives. */
class Page {
  readonly session: NetworkSession;
  private lastOffset = 0n;

  constructor(api: Api, network: string) {
    const session = (this.session = new NetworkSession(api, network));
    onTestFinished(() => session.close());
    const add = session.model.add.bind(session.model);
    vi.spyOn(session.model, 'add').mockImplementation((event) => {
      if (event.payload.case !== 'packet') this.lastOffset = event.offset;
      add(event);
    });
  }

  /** Runs frames until the page shows the server's present. */
  async catchUp(): Promise<void> {
    const { api, name: network, model, isLoaded } = this.session;
    const last = await readLastOffset(api, network);
    while (!isLoaded.value || this.lastOffset < last) {
      model.tick(LONG_FRAME_MS);
      await setImmediate();
    }
    model.setInfo((await api.networks.getNetwork({ network })).network as Network);
    model.tick(LONG_FRAME_MS);
  }
}

/** Returns the offset of the last event that is not a packet. */
async function readLastOffset({ networks }: Api, network: string): Promise<bigint> {
  const { ACCEPTED, NODE, LINK, FAULT, MOVE } = NetworkEventKind;
  const request = { network, fromBeginning: true, filter: { kinds: [ACCEPTED, NODE, LINK, FAULT, MOVE] } };
  const stop = new AbortController();
  let last = 0n;
  for await (const { event } of networks.watchNetwork(request, { signal: stop.signal })) {
    if (event.case !== 'batch') continue;
    if (event.value.events.length === 0) break;
    last = event.value.events.at(-1)?.offset ?? last;
  }
  stop.abort();
  return last;
}

async function compare(seed: number): Promise<void> {
  const { address } = await startTestServer();
  const api = new Api(createGrpcTransport({ baseUrl: `http://${address}` }), undefined);
  const history = new RandomHistory(api, 'net', seed);
  await history.create();
  const live = new Page(api, 'net');
  await live.catchUp();
  const moments = new Map<number, ReturnType<typeof readPage>>();
  let midway: Page | undefined;
  for (let step = 0; step < STEPS; step++) {
    await history.step();
    await live.catchUp();
    moments.set(live.session.model.now, readPage(live.session));
    if (step === 10) await (midway = new Page(api, 'net')).catchUp();
  }
  for (const page of [new Page(api, 'net'), midway as Page, live]) {
    await page.catchUp();
    for (const [time, seen] of moments) {
      page.session.model.playback.seek(time);
      page.session.model.tick(LONG_FRAME_MS);
      expect(readPage(page.session), `seed ${seed} at ${time} ms`).toEqual(seen);
    }
  }
}

test.for([1, 2, 3, 4, 5, 6])(
  'a page that reloads and seeks equals the live page (seed %i)',
  { tags: ['slow'] },
  compare,
);

const MORE_SEEDS = Array.from({ length: 24 }, (_, index) => 7 + index);
test.for(MORE_SEEDS)('a page that reloads and seeks equals the live page (seed %i)', { tags: ['extended'] }, compare);
