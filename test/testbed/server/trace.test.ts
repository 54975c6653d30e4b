// Tests the trace of a network, the outputs of handlers that feed it, and the forms in which GetFailureReport returns it.

import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { faults } from '../../../clients/typescript/src/index.js';
import { type NetworkOptions, toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { type DeepPartial, SendMessageRequest } from '../../../src/gen/peerster/v1/node.js';
import * as api from '../../../src/gen/peerster/v1alpha/network.js';
import {
  createBestEffortPreview,
  createPreview,
  formatPreview,
  summarizePreview,
} from '../../../src/testbed/server/failure-report/preview.js';
import { escapeControls } from '../../../src/text/escape.js';
import { callError } from '../../api/test-server.js';
import { startTestServer } from './test-server.js';

type Request = api.DeepPartial<api.RunEventLoopRequest>;
type Output = api.DeepPartial<api.HandlerOutput>;

const {
  FAILURE_REPORT_FORMAT_UNSPECIFIED: SUMMARY,
  FAILURE_REPORT_FORMAT_TRACE: TRACE,
  FAILURE_REPORT_FORMAT_DIAGRAM: DIAGRAM,
  FAILURE_REPORT_FORMAT_DIGEST_ONLY: DIGEST_ONLY,
} = api.FailureReportFormat;
const N2 = { nodes: { names: ['n2'] } };

/** The task of the application on n1 is 1, and that of the first application on n2 is 2. */
const bestEffort = (text: string, taskId = 1, destination = `n${3 - taskId}`): Output => ({
  taskId,
  output: { $case: 'send', value: { destination, payload: { $case: 'text', value: text } } },
});
const log = (text: string, taskId = 1): Output => ({
  taskId,
  output: { $case: 'log', value: { level: 'INFO', text } },
});
const loss = (probability: number) => ({ kind: { $case: 'loss', value: probability } }) as const;
const duplication = (probability: number) => ({ kind: { $case: 'duplication', value: probability } }) as const;
const sendCall = (message: DeepPartial<SendMessageRequest>): Request => {
  const request = SendMessageRequest.encode(SendMessageRequest.fromPartial(message)).finish();
  const value = {
    taskId: 1,
    node: 'n1',
    method: '/peerster.v1.NodeService/SendMessage',
    request,
    handler: 'the timer',
  };
  return { action: { $case: 'call', value } };
};

async function startNetwork(options: NetworkOptions = {}) {
  const server = await startTestServer();
  const { networks } = server;
  await networks.createNetwork(toCreateRequest({ nodes: 2, join: ['n1'], seed: 1, delay: 5, ...options }));
  await networks.awaitConverged({});
  const report = async (format: api.FailureReportFormat) => (await networks.getFailureReport({ format })).text;
  /** Returns the matching lines of the trace, without their times and with single spaces. */
  const lines = async (pattern: RegExp) =>
    (await report(TRACE))
      .split('\n')
      .map((line) => line.replace(/^ *[\d.]+ s +/, '').replace(/ +/g, ' '))
      .filter((line) => !line.startsWith('#') && pattern.test(line));
  const digest = async () => (await networks.getFailureReport({ format: DIGEST_ONLY })).digest;
  const cut = (ms: number) =>
    networks.addFaults({ faults: [{ kind: { $case: 'linkFailure', value: {} }, duration: toDuration(ms) }] });
  return { ...server, report, lines, digest, cut };
}

/** Starts applications that do nothing on n1 and n2. */
async function startApplications(options: NetworkOptions = {}) {
  const network = await startNetwork(options);
  const requests = new Readable({ objectMode: true, read: () => {} });
  const responses = network.networks.runEventLoop(requests)[Symbol.asyncIterator]();
  const send = async (request: Request): Promise<api.RunEventLoopResponse> => {
    requests.push(request);
    return (await responses.next()).value;
  };
  /** Handles all events for some time, and reports at most `batchSize` events per request. */
  const run = async (ms: number, batchSize = 100): Promise<void> => {
    const { state } = await send({ action: { $case: 'next', value: {} } });
    const deadline = toDuration(Number(state?.time?.seconds) * 1_000 + (state?.time?.nanos ?? 0) / 1e6 + ms);
    for (let consumedEventCount = 0, isOver = false; !isOver;) {
      const response = await send({ consumedEventCount, action: { $case: 'next', value: { wait: true, deadline } } });
      consumedEventCount = Math.min(batchSize, response.batch?.events.length ?? 0);
      isOver = response.outcome !== undefined;
    }
  };
  await send({ action: { $case: 'open', value: {} } });
  for (const name of ['n1', 'n2']) {
    await send({ action: { $case: 'start', value: { nodes: { names: [name] } } } });
    await run(100);
  }
  return { ...network, send, run };
}

describe('the outputs of handlers', () => {
  test.each(['emulated', 'local'] as const)(
    'deliver a best-effort message on the %s engine',
    { tags: ['slow'] },
    async (engine) => {
      const { send, run, lines } = await startApplications({ engine });
      await send({ outputs: [log('before'), bestEffort('ping'), log('after')] });
      await expect
        .poll(() => run(50).then(() => lines(/ping|INFO/)), { timeout: 20_000 })
        .toEqual([
          'n1 log - INFO before',
          'n1 send #1 best-effort to n2: ping',
          'n1 log - INFO after',
          expect.stringMatching(/^n2 deliver #1 from n1 after [\d.]+ ms: ping$/),
        ]);
    },
  );

  test('follow the event that caused them, and precede the later events and the action', async () => {
    const { send, lines } = await startApplications();
    await send({ outputs: [bestEffort('a'), bestEffort('b')] });
    await send({ action: { $case: 'next', value: { wait: true } } });
    const outputs = [
      { ...log('got a', 2), consumedEventCount: 1 },
      { ...bestEffort('c', 2), consumedEventCount: 1 },
    ];
    await send({ consumedEventCount: 2, outputs, ...sendCall({ text: 'd' }) });
    const events = (await lines(/^n. (deliver|log|send)/)).map((line) =>
      line.replace(/ \(.*/, '').replace(/ .* /, ' '),
    );
    expect(events).toEqual(['n1 a', 'n1 b', 'n2 a', 'n2 a', 'n2 c', 'n2 b', 'n1 d']);
  });

  test('cause the same run as calls do, under loss and duplication', { tags: ['slow'] }, async () => {
    const play = async (toRequest: (text: string) => Request) => {
      const { networks, send, run, report, digest } = await startApplications();
      await networks.addFaults({ faults: [loss(0.3), duplication(0.3)] });
      for (let count = 0; count < 20; count++) {
        await send(toRequest(`m${count % 3}`));
        await run(2);
      }
      await run(1_000);
      return [await report(TRACE), await digest()];
    };
    const viaOutputs = await play((text) => ({ outputs: [bestEffort(text)] }));
    expect(viaOutputs).toEqual(await play((text) => sendCall({ text, destination: 'n2', bestEffort: true })));
    expect(viaOutputs[0]).toContain('(never delivered: lost between n1 and n2)');
  });

  test('fail the request if a send is invalid, but still apply the other outputs', async () => {
    const { send, lines } = await startApplications();
    const { outcome } = await send({ outputs: [bestEffort(''), log('still here')] });
    expect(outcome).toMatchObject({ $case: 'error', value: { message: expect.stringContaining('empty') } });
    expect(await lines(/INFO/)).toEqual(['n1 log - INFO still here']);
    expect((await send({ outputs: [{ ...log('a'), consumedEventCount: 1 }] })).outcome).toMatchObject({
      value: { message: 'invalid outputs[0].consumed_event_count 1: must be between 0 and 0' },
    });
  });

  test('send nothing from a node that is paused or down', async () => {
    const { networks, send, run, lines } = await startApplications();
    await networks.pauseNodes(N2);
    expect((await send({ outputs: [bestEffort('a', 2)] })).outcome).toBeUndefined();
    await networks.crashNodes(N2);
    expect((await send({ outputs: [bestEffort('b', 2)] })).outcome).toBeUndefined();
    await run(100);
    expect(await lines(/#/)).toEqual(['n2 send #1 best-effort to n1: a (failed: n2 is paused)']);
  });
});

describe('the timeline', () => {
  const raise = (value: string, taskId = 2): Output => ({ taskId, output: { $case: 'error', value } });

  test('marks an overtaken message both before and after it arrives', async () => {
    const { networks, send, run, report } = await startApplications();
    await networks.addFaults({ faults: [{ ...faults.delay(300), duration: toDuration(10) }] });
    for (const text of ['first', 'second']) {
      await send({ outputs: [bestEffort(text)] });
      await run(50);
    }
    expect(await report(SUMMARY)).toContain('first  (in flight; overtaken by "second")\n');
    await run(500);
    expect(await report(SUMMARY)).toMatch(/first {2}\(reached n2 at [\d.]+ s, overtaken by "second"\)\n.*: second\n/s);
  });

  test('does not mark a lost or replayed message as overtaken', async () => {
    const { networks, node, send, run, report, cut } = await startApplications();
    await cut(1);
    await send({ outputs: [bestEffort('lost')] });
    await run(50);
    for (const text of ['a', 'b']) await node('n1').sendMessage({ text });
    await run(500);
    await networks.restartNodes({ ...N2, memory: api.NodeMemory.NODE_MEMORY_KEPT });
    await run(500);
    expect(await report(TRACE)).toContain('replayed');
    expect(await report(SUMMARY)).not.toContain('overtaken');
  });

  test('keeps an early error and the message before it in a busy run', async () => {
    const { send, run, report } = await startApplications();
    for (let count = 0; count < 50; count++) {
      await send({ outputs: [bestEffort(`put ${count}`)] });
      await run(10);
      await send({ outputs: [count === 9 ? raise('KeyError') : raise(`Timeout ${count}`, 1)] });
    }
    expect(await report(SUMMARY)).toMatch(/: put 9\n.* n2 raises KeyError\n/);
    expect(await report(DIAGRAM)).toMatch(/class="alert"[^>]*>KeyError</);
  });

  test('keeps a rare error that thousands of repetitions of another error follow', async () => {
    const { send, report } = await startApplications();
    await send({ outputs: [raise('KeyError'), ...Array.from({ length: 2_100 }, () => raise('Timeout'))] });
    expect((await report(SUMMARY)).match(/(?<=raises )\w+/g)).toEqual(['KeyError', ...Array(4).fill('Timeout')]);
  });

  test('does not mark simultaneous broadcasts as overtaken', async () => {
    const { node, run, report } = await startApplications();
    for (const name of ['n1', 'n2']) await node(name).sendMessage({ text: name });
    await run(500);
    expect(await report(SUMMARY)).not.toContain('overtaken');
  });

  test.each([
    ['memory lost', startNetwork, false],
    ['storage kept', startNetwork, true],
    ['a new application instance', startApplications, false],
  ])('reports a restart with %s', async (text, start, storage) => {
    const { networks, report } = await start({ storage });
    await networks.restartNodes({ ...N2, memory: api.NodeMemory.NODE_MEMORY_LOST });
    expect(await report(SUMMARY)).toContain(`restarted with ${text}: n2`);
  });
});

describe('the trace', () => {
  test('pairs a delivery with the right one of several identical messages', async () => {
    const { send, run, lines, cut } = await startApplications();
    await cut(1);
    for (let count = 0; count < 3; count++) {
      await send({ outputs: [bestEffort('beat')] });
      await run(2);
    }
    await run(100);
    expect(await lines(/beat/)).toEqual([
      'n1 send #1 best-effort to n2: beat (never delivered: lost between n1 and n2)',
      'n1 send #2 best-effort to n2: beat',
      'n1 send #3 best-effort to n2: beat',
      'n2 deliver #2 from n1 after 5 ms: beat',
      'n2 deliver #3 from n1 after 5 ms: beat',
    ]);
  });

  test('does not pair a delivery with an identical message that arrived before a restart', async () => {
    const { networks, send, run, lines } = await startApplications();
    await networks.crashNodes(N2);
    await send({ outputs: [bestEffort('beat')] });
    await run(100);
    await networks.restartNodes({ ...N2, memory: api.NodeMemory.NODE_MEMORY_KEPT });
    await run(100);
    await networks.pauseNodes(N2);
    await send({ outputs: [bestEffort('beat')] });
    await run(100);
    await networks.resumeNodes(N2);
    await run(100);
    expect(await lines(/deliver #/)).toEqual(['n2 deliver #2 from n1 after 100 ms: beat']);
  });

  test('marks duplicates, replays after a restart, and messages to a node that is down', async () => {
    const { networks, node, send, run, lines } = await startApplications();
    await networks.addFaults({ faults: [duplication(1)] });
    await node('n1').sendMessage({ text: 'kept', destination: 'n2' });
    await send({ outputs: [bestEffort('twice')] });
    await run(100);
    await networks.crashNodes(N2);
    await send({ outputs: [bestEffort('late')] });
    await run(100);
    await networks.restartNodes({ ...N2, memory: api.NodeMemory.NODE_MEMORY_KEPT });
    await run(100);
    expect(await lines(/\(|^n2 (node|app)/)).toEqual([
      'n2 app - started',
      'n2 deliver #2 from n1 after 5 ms: twice (duplicate)',
      'n2 node - killed',
      'n1 send #3 best-effort to n2: late (never delivered: n2 was down)',
      'n2 app - stopped',
      'n2 node - restarted with memory kept',
      'n2 app - started',
      'n2 deliver #1 from n1 after 200 ms: kept (replayed after a restart)',
    ]);
  });

  test('shows the wait of a handler', async () => {
    const { send, run, lines } = await startApplications({ storage: true });
    await send(sendCall({ text: 'a' }));
    await run(1_000);
    expect(await lines(/SendMessage/)).toEqual([
      'n1 wait - the timer waits for SendMessage',
      expect.stringMatching(/^n1 resume - SendMessage returned after 0\.\d+ s$/),
    ]);
  });

  test('puts a delivery before a kill that the client had not yet caused when it handled the message', async () => {
    const { networks, send, lines } = await startApplications();
    await send({ outputs: [bestEffort('a')], action: { $case: 'next', value: { wait: true } } });
    await networks.crashNodes(N2);
    await send({ consumedEventCount: 1 });
    expect(await lines(/^n2 (deliver|node)/)).toEqual(['n2 deliver #1 from n1 after 5 ms: a', 'n2 node - killed']);
  });

  test('shows the private message of a test at the time of its send, and a send that fails', async () => {
    const { networks, node, lines, report, cut } = await startNetwork();
    await cut(500);
    await node('n1').sendMessage({ text: 'request', destination: 'n2' });
    await networks.advance({ duration: toDuration(3_000) });
    await callError(node('n1').sendMessage({ text: 'lost', destination: 'n9' }));
    expect(await report(SUMMARY)).toMatch(/privately to n2: request\n.*healed.*\n.*to n9: lost {2}\(failed: no route/);
    expect(await lines(/request/)).toEqual([
      'n1 send #1 private to n2: request',
      expect.stringMatching(/^n2 arrive #1 from n1 after \d{3,}/),
    ]);
  });

  test('keeps a fault and the latest log lines, stays below 4 MiB, and counts the rest', { tags: 'slow' }, async () => {
    const { send, report, cut } = await startApplications();
    await cut(1_000);
    const text = '\0<'.repeat(200);
    for (let batch = 0; batch < 36; batch++) await send({ outputs: Array.from({ length: 250 }, () => log(text)) });
    await send({ outputs: [log('the end')] });
    expect(await report(SUMMARY)).toMatch(/omitted: [\d,]+ earlier log lines.*link failure.*n1 logs INFO the end/s);
    const trace = await report(TRACE);
    const dropped = Number(/log lines: (\d+)/.exec(trace)?.[1]);
    expect(dropped + trace.split('INFO').length - 1).toBe(9_001);
    for (const form of [trace, await report(DIAGRAM)]) {
      expect(form).toMatch(/Dropped [\d,]+ events.*link failure.*the end/s);
      expect(Buffer.byteLength(form)).toBeLessThan(4 * 2 ** 20);
    }
  });

  test('keeps a rare message among more messages than it can retain', { tags: 'slow' }, async () => {
    const { node, report } = await startNetwork({ nodes: 1 });
    await node('n1').sendMessage({ text: 'I am the leader' });
    for (let batch = 0; batch < 210; batch++)
      await node('n1').batchSendMessages({ texts: Array.from({ length: 100 }, (_, at) => `beat ${batch * 100 + at}`) });
    expect(await report(SUMMARY)).toMatch(/I am the leader.*beat 20999/s);
    expect(await report(TRACE)).toMatch(/Dropped [\d,]+ events.*I am the leader.*beat 20999/s);
  });

  test.each([
    ['a\nb\u202e', 'a\\x0ab\\u202e'],
    [`${'a'.repeat(200)}${'😀'.repeat(200)}`, `${'a'.repeat(150)}…${'😀'.repeat(74)}`],
    [new Uint8Array([0, 255]), '[2 bytes: 00ff]'],
    [new TextEncoder().encode('key\0value'), '[9 bytes: "key\\x00value"]'],
  ])('makes payload %# readable', (payload, expected) => {
    expect(escapeControls(formatPreview(createPreview(payload)))).toBe(expected);
  });

  const id = '\x80'.repeat(20);
  test.each([
    ['udp23280035 hello', 'port 9000→53 hello', ':53 hello'],
    ['udp23280035 ', 'port 9000→53 [0 bytes: ""]', ':53 [0 B]'],
    ['udp14e914e9ff02::fb hi', 'port 5353→[ff02::fb]:5353 hi', ':5353 hi'],
    ['udp23280035~hi', 'port 9000→127.0.0.1:53 hi', ':53 hi'],
    [
      Buffer.from(`udp23280035 ${`${id}ping`.repeat(5)}`, 'latin1'),
      `port 9000→53 [120 bytes:${' "ping"'.repeat(5)}]`,
      `:53 [120 B]${' ping'.repeat(5)}`,
    ],
    ['1>2 vote', '1>2 vote', '1>2 vote'],
    [
      Buffer.from(`udp23280035 ${id}ping${id}`, 'latin1'),
      'port 9000→53 [44 bytes: 808080… "ping" 808080…]',
      ':53 [44 B] ping',
    ],
  ])('shows the ports and the printable runs of datagram %#', (payload, line, label) => {
    const preview = createBestEffortPreview(payload);
    expect([formatPreview(preview, 60), summarizePreview(preview)]).toEqual([line, label]);
  });
});

test('the trace distinguishes identical best-effort messages that wait for a route', async () => {
  const { send, run, lines } = await startApplications({ join: [], topology: 'line', nodes: 3 });
  await send({ outputs: [bestEffort('a', 1, 'n3'), bestEffort('a', 1, 'n3'), bestEffort('b', 1, 'n9')] });
  await run(500);
  expect(await lines(/n3 arrive/)).toEqual([expect.stringContaining('#1'), expect.stringContaining('#2')]);
  expect(await lines(/to n9/)).toEqual([expect.stringContaining('has not left n1')]);
  await run(600);
  expect(await lines(/to n9/)).toEqual([expect.stringContaining('dropped by n1')]);
});

describe('the diagram', () => {
  test('escapes payloads, and explains the symbols that it uses', async () => {
    const { networks, send, run, report, cut } = await startApplications();
    await send({ outputs: [bestEffort('</svg>&\0'), log('hello')] });
    await run(100);
    await cut(1_000);
    await send({ outputs: [bestEffort('lost')] });
    await networks.pauseNodes(N2);
    const svg = await report(DIAGRAM);
    expect(svg).toContain('</tspan> &lt;/svg&gt;&amp;\\x00</text>');
    for (const part of ['No events were dropped', '>never delivered<', '>log line<', '>fault<', '>test failed; still'])
      expect(svg).toContain(part);
    expect(svg).not.toMatch(/>down<|NaN|undefined/);
  });

  test("ends with the first rows of the test's error, and shows the rest on hover", async () => {
    const { networks } = await startNetwork();
    const testError = `\x1b[31m1 < 2\x1b[0m\n${'word '.repeat(200)}\nlast`;
    const { text } = await networks.getFailureReport({ format: DIAGRAM, testError });
    expect(text).toMatch(/>test failed<.*<title>1 &lt; 2\n(word ){200}\nlast<\/title>.*>1 &lt; 2<\/text>/s);
    expect(text.match(/class="error"/g)).toHaveLength(8);
  });

  test('shows the full text of a shortened label on hover', async () => {
    const { send, node, report } = await startApplications();
    await send({ outputs: [bestEffort('a '.repeat(100)), log('b '.repeat(100))] });
    await node('n1').sendMessage({ data: new Uint8Array(200).fill(0xfe) });
    const svg = await report(DIAGRAM);
    for (const full of ['(a ){100}', '(b ){100}', '(fe){200}'])
      expect(svg).toMatch(new RegExp(`<title>.*${full}.*</title>.*….*</text></g>`));
  });

  test('shows only the most active nodes of a large network', async () => {
    const { node, report } = await startNetwork({ nodes: 20, topology: 'line', join: [] });
    await node('n20').sendMessage({ text: 'a' });
    expect(await report(DIAGRAM)).toMatch(/Only the 12 most active of 20 nodes.*>n20</s);
  });
});

test('the notice about a differing replay names PYTHONHASHSEED', async () => {
  const { networks } = await startNetwork();
  const { replayNotice } = await networks.getFailureReport({ format: DIGEST_ONLY, expectedDigest: '0' });
  expect(replayNotice).toContain('PYTHONHASHSEED=0');
});

describe('the digest', () => {
  async function play({ text = 'a'.repeat(1_000), delay = 0, batchSize = 100, isNoisy = false, isCut = false } = {}) {
    const network = await startApplications();
    await network.run(delay);
    await network.send({ outputs: [...(isNoisy ? [log('noise')] : []), bestEffort(text), bestEffort('b')] });
    if (isNoisy) await Promise.all([network.node('n1').listMessages({}), network.report(DIAGRAM)]);
    await network.run(100, batchSize);
    if (isCut) await network.cut(10);
    return network.digest();
  }

  test('ignores log lines, reads and the sizes of batches', async () => {
    const digest = await play();
    expect(digest).toMatch(/^[\da-f]{12}$/);
    expect(await play({ isNoisy: true, batchSize: 1 })).toBe(digest);
  });

  test('covers whole payloads, times and faults', { tags: ['slow'] }, async () => {
    const digests = new Set<string>();
    for (const change of [{}, { text: `${'a'.repeat(500)}b${'a'.repeat(499)}` }, { delay: 1 }, { isCut: true }])
      digests.add(await play(change));
    expect(digests.size).toBe(4);
  });

  test('causes a notice only if it differs from the expected digest', async () => {
    const { networks, digest } = await startNetwork();
    const check = (expectedDigest: string) => networks.getFailureReport({ format: DIGEST_ONLY, expectedDigest });
    expect(await check(await digest())).toMatchObject({ text: '', replayNotice: '' });
    expect((await check('0123')).replayNotice).toMatch(/differs from the original run.*program.*set or a map/s);
  });

  test('is empty on real sockets', async () => {
    const { networks } = await startNetwork({ engine: 'local' });
    expect(await networks.getFailureReport({ expectedDigest: '0123' })).toMatchObject({ digest: '', replayNotice: '' });
  });
});
