// Tests the explanations of private messages and downloads on the network server.

import { describe, expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { MessageKind } from '../../../src/gen/peerster/v1/node.js';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  DeliveryStatus,
  type Fault,
  NetworkEngine,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { callError } from '../../api/test-server.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { startTestNetwork } from './test-server.js';

/** Starts a line of four nodes in which every node has a route to both ends. */
async function startLine(overrides: DeepPartial<CreateNetworkRequest> = {}) {
  const { networks, node } = await startTestNetwork('line', 4, overrides);
  for (const name of ['n1', 'n4']) await node(name).sendMessage({ text: 'hello' });
  await networks.awaitConverged({});
  const dropFrom = (sender: string, receiver: string, value = 1) => {
    const selection = { senders: { names: [sender] }, receivers: { names: [receiver] }, oneWay: true };
    return networks.addFaults({ faults: [{ id: 'cut', kind: { $case: 'loss', value }, selection }] });
  };
  const send = async () => {
    await node('n1').sendMessage({ text: 'psst', destination: 'n4' });
    await networks.advance({ duration: toDuration(300) });
  };
  const explain = async () => (await networks.explain({ privateMessage: { origin: 'n1' } })).deliveries;
  const share = async () => {
    async function* upload() {
      yield { content: { $case: 'name' as const, value: 'a.txt' } };
      yield { content: { $case: 'data' as const, value: new Uint8Array(20_000).fill(7) } };
    }
    return (await node('n4').shareFile(upload())).file?.metahash as string;
  };
  const download = async (metahash: string) => {
    for await (const _ of node('n1').downloadFile({ metahash, name: 'a.txt', sources: ['n4'] }));
  };
  return { networks, node, dropFrom, send, explain, share, download };
}

const ENGINES = [
  ['emulated', NetworkEngine.NETWORK_ENGINE_EMULATED],
  ['local', NetworkEngine.NETWORK_ENGINE_LOCAL],
] as const;

describe('Explain for private messages', () => {
  test('reports the path of a message that arrived, and omits the message from the summary', async () => {
    const { networks, send, explain } = await startLine();
    await send();
    expect(await explain()).toMatchObject([
      { status: DeliveryStatus.DELIVERY_STATUS_ARRIVED, path: ['n1', 'n2', 'n3', 'n4'], text: 'psst' },
    ]);
    expect(await networks.explain({})).toMatchObject({ description: 'every node has every rumor', deliveries: [] });
  });

  test('reports a failed link after it has healed, in the summary and when a wait times out', async () => {
    const { networks, node, dropFrom, send } = await startLine();
    await dropFrom('n3', 'n4');
    await send();
    await networks.advance({ duration: toDuration(120_000) });
    await networks.healFaults({});
    const description =
      'private message "psst" from n1 to n4 has not arrived: the message was lost because the link from n3 to n4 was down (fault cut); path: n1 -> n2 -> n3';
    expect(await networks.explain({})).toMatchObject({
      converged: false, // The sender has parked the message, and has yet to find the destination again.
      deliveries: [{ description, link: { a: 'n3', b: 'n4' }, faultId: 'cut' }],
    });
    const wait = { filter: { kind: MessageKind.MESSAGE_KIND_PRIVATE }, waitTimeout: toDuration(10) };
    expect((await node('n4').listMessages(wait)).explanation).toBe(description);
    expect((await node('n2').listMessages(wait)).explanation).toBe('');
  });

  test('reports packet loss', async () => {
    const { dropFrom, send, explain } = await startLine();
    await dropFrom('n2', 'n3', 0.9999);
    await send();
    expect(await explain()).toMatchObject([{ status: DeliveryStatus.DELIVERY_STATUS_PACKET_LOSS, path: ['n1', 'n2'] }]);
  });

  test('reports a paused relay, and then a crashed relay', async () => {
    const { networks, send, explain } = await startLine();
    await networks.pauseNodes({ nodes: { names: ['n3'] } });
    await send();
    expect(await explain()).toMatchObject([{ status: DeliveryStatus.DELIVERY_STATUS_NODE_PAUSED, path: ['n1', 'n2'] }]);
    await networks.crashNodes({ nodes: { names: ['n3'] } });
    expect(await explain()).toMatchObject([{ status: DeliveryStatus.DELIVERY_STATUS_NODE_DOWN, path: ['n1', 'n2'] }]);
  });

  test('reports the hop limit', async () => {
    const { send, explain } = await startLine({ settings: { hopLimit: 2 } });
    await send();
    expect(await explain()).toMatchObject([{ status: DeliveryStatus.DELIVERY_STATUS_HOP_LIMIT }]);
  });

  test('reports a relay without a route', async () => {
    const { networks, send, explain } = await startLine();
    await networks.removeLinks({ links: [{ a: 'n3', b: 'n4' }] });
    await send();
    expect(await explain()).toMatchObject([
      { status: DeliveryStatus.DELIVERY_STATUS_NO_ROUTE, path: ['n1', 'n2', 'n3'] },
    ]);
  });

  test('reports a message for which the origin sent no packet, but not an invalid message', async () => {
    const { node, explain } = await startLine();
    await callError(node('n1').sendMessage({ text: '', destination: 'n4' }));
    await node('n1')
      .sendMessage({ text: 'psst', destination: 'zoe' })
      .catch(() => {});
    expect(await explain()).toMatchObject([
      { status: DeliveryStatus.DELIVERY_STATUS_NO_ROUTE, destination: 'zoe', path: ['n1'] },
    ]);
  });

  test('rejects unknown nodes, invalid metahashes and several subjects', async () => {
    const { networks } = await startLine();
    const requests = [
      { privateMessage: { origin: 'n9' } },
      { download: { node: 'n1', metahash: 'x' } },
      { download: { node: 'n1' }, privateMessage: {} },
    ];
    const errors = await Promise.all(requests.map((request) => callError(networks.explain(request))));
    expect(errors.map(({ reason }) => reason)).toEqual(['UNKNOWN_NODE', 'INVALID_REQUEST', 'INVALID_REQUEST']);
  });
});

test.each(ENGINES)(
  'Explain follows downloads and private messages on the %s engine',
  { tags: ['slow'], timeout: 60_000 },
  async (_, engine) => {
    const { networks, dropFrom, send, explain, share, download } = await startLine({
      engine,
      settings: { downloadIdleTimeout: 1_000 },
    });
    const metahash = await share();
    await download(metahash);
    expect(await networks.explain({ download: { node: 'n1', metahash } })).toMatchObject({
      converged: true,
      deliveries: [{ path: ['n1', 'n2', 'n3', 'n4', 'n3', 'n2', 'n1'] }],
    });
    await expect(download('ab'.repeat(32))).rejects.toThrow(
      'download of "a.txt" by n1 from n4 is incomplete: n4 does not have the file; path: n1 -> n2 -> n3 -> n4',
    );
    expect((await networks.explain({})).deliveries).toMatchObject([
      { status: DeliveryStatus.DELIVERY_STATUS_FILE_NOT_FOUND },
    ]);
    await dropFrom('n2', 'n3');
    await send();
    expect(await explain()).toMatchObject([
      { status: DeliveryStatus.DELIVERY_STATUS_LINK_FAILURE, path: ['n1', 'n2'] },
    ]);
  },
);

test('the error of a download reports where the replies were lost', async () => {
  const { dropFrom, share, download } = await startLine();
  const metahash = await share();
  await dropFrom('n3', 'n2');
  await expect(download(metahash)).rejects.toThrow(
    'if it lacks the file; download of "a.txt" by n1 from n4 is incomplete: the reply was lost because the link from n3 to n2 was down (fault cut); path: n1 -> n2 -> n3 -> n4 -> n3',
  );
});

describe('Explain with overlapping retransmissions', { tags: ['slow'] }, () => {
  const ROUND_TRIP = ['n1', 'n2', 'n3', 'n4', 'n3', 'n2', 'n1'];
  const delay = (min: number, max: number): DeepPartial<Fault['kind']> => ({
    $case: 'delay',
    value: { distribution: { $case: 'uniform', value: { min: toDuration(min), max: toDuration(max) } } },
  });
  const LOSS: Fault['kind'] = { $case: 'loss', value: 0.1 };
  const DUPLICATION: Fault['kind'] = { $case: 'duplication', value: 0.3 };
  const FAULTS = {
    'slow links': [delay(400, 401)],
    'packet loss': [LOSS, delay(20, 21)],
    'loss, duplication and reordering': [LOSS, DUPLICATION, delay(0, 500)],
  };

  /** Downloads a file, and returns the results of Explain every 250 ms and 10 s after the download. */
  async function explainDownload(faults: keyof typeof FAULTS, seed: number) {
    const { networks, node, share } = await startLine({ seed: BigInt(seed) });
    const metahash = await share();
    await networks.addFaults({ faults: FAULTS[faults].map((kind) => ({ kind })) });
    const explain = async () => (await networks.explain({ download: { node: 'n1', metahash } })).deliveries;
    const deliveries = [];
    // Without a speed, the call would run the download to its end. At this speed, the clock does not move.
    await networks.setSpeed({ speed: 1e-9 });
    for await (const _ of node('n1').downloadFile({ metahash, name: 'a.txt', sources: ['n4'] })) break;
    await networks.setSpeed({ speed: 0 });
    for (let step = 0, isDone = false; step < 1_000 && !isDone; step++) {
      await networks.advance({ duration: toDuration(250) });
      deliveries.push(...(await explain()));
      isDone = (await node('n1').listFiles({})).files.some((file) => file.storedChunkCount === 3n);
    }
    await networks.advance({ duration: toDuration(10_000) });
    return [...deliveries, ...(await explain())];
  }

  describe.each(seeds(5))('seed %i', (seed) => {
    test.each(Object.keys(FAULTS) as (keyof typeof FAULTS)[])(
      "omits no node from a download's path under %s",
      async (faults) => {
        const deliveries = await explainDownload(faults, seed);
        expect(deliveries.length, replayHint(seed)).toBeGreaterThan(1);
        for (const { path } of deliveries) expect(path, replayHint(seed)).toEqual(ROUND_TRIP.slice(0, path.length));
        expect(deliveries.at(-1)?.path, replayHint(seed)).toEqual(ROUND_TRIP);
      },
    );

    test.each(['slow links', 'packet loss'] as const)(
      'does not mistake a suppressed duplicate for a missing route under %s',
      async (faults) => {
        const statuses = (await explainDownload(faults, seed)).map(({ status }) => status);
        expect(statuses, replayHint(seed)).not.toContain(DeliveryStatus.DELIVERY_STATUS_NO_ROUTE);
      },
    );
  });
});
