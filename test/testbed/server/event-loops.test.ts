// Tests PollEventLoop.

import { describe, expect, test } from 'vitest';
import { fromDuration, fromTimestamp, toDuration } from '../../../clients/typescript/src/durations.js';
import { type NetworkOptions, toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { enumToString } from '../../../src/api/messages/enums.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { type ApplicationEvent, ApplicationLifecycle, NodeMemory } from '../../../src/gen/peerster/v1alpha/network.js';
import { callError } from '../../api/test-server.js';
import { STDIO_NODE, startTestServer } from './test-server.js';

const PAST = -1_000;
/** A deadline that a test reaches only if an expected event is missing, in milliseconds. */
const FAR_MS = 40_000;

function summarize(event: ApplicationEvent | undefined): string | undefined {
  const payload = event?.payload;
  if (payload?.$case === 'lifecycle') return `${event?.node} ${enumToString(ApplicationLifecycle, payload.value)}`;
  return payload && `${event?.node} ${payload.$case === 'message' ? payload.value.text : payload.$case}`;
}

async function startLoop(options: NetworkOptions = {}, nodes = ['n1', 'n2']) {
  const server = await startTestServer();
  const { networks } = server;
  await networks.createNetwork(toCreateRequest({ topology: 'line', nodes: 2, seed: 1, ...options }));
  const state = { loopId: '', eventCount: 0n, nodes };
  const poll = async (deadline: number, signal?: AbortSignal) => {
    const response = await networks.pollEventLoop({ ...state, deadline: toDuration(deadline) }, signal && { signal });
    state.loopId = response.loopId;
    if (response.event !== undefined) state.eventCount++;
    return response;
  };
  const next = async (deadline = FAR_MS) => summarize((await poll(deadline)).event);
  const drain = async (deadline = PAST) => {
    const events: string[] = [];
    for (let event = await next(deadline); event !== undefined; event = await next(deadline)) events.push(event);
    return events;
  };
  return { ...server, state, poll, next, drain };
}

const N2 = { nodes: { names: ['n2'] } };

describe.each(['emulated', 'local'] as const)('PollEventLoop on the %s engine', (engine) => {
  test('reports a kill and a restart between two polls, and discards the unread messages', async () => {
    const { networks, node, next, drain } = await startLoop({ engine }, ['n2']);
    expect(await drain()).toEqual(['n2 started']);
    await node('n2').batchSendMessages({ texts: ['a', 'b'] });
    expect(await next()).toBe('n2 a');
    await networks.crashNodes(N2);
    await networks.restartNodes({ ...N2, memory: NodeMemory.NODE_MEMORY_KEPT });
    expect(await drain()).toEqual(['n2 stopped', 'n2 started']);
    expect([await next(), await next()]).toEqual(['n2 a', 'n2 b']);
  });

  test('holds the messages of a paused node, and reports a pause that has already ended', async () => {
    const { networks, node, next, drain, poll } = await startLoop({ engine }, ['n2']);
    await drain();
    await node('n2').sendMessage({ text: 'a' });
    await networks.pauseNodes(N2);
    expect(await next(PAST)).toBe('n2 paused');
    expect(await drain(fromDuration((await poll(PAST)).time) + 100)).toEqual([]);
    await networks.resumeNodes(N2);
    expect([await next(), await next()]).toEqual(['n2 resumed', 'n2 a']);
    await networks.pauseNodes(N2);
    await networks.resumeNodes(N2);
    expect(await drain()).toEqual(['n2 paused', 'n2 resumed']);
  });

  test('starts a node that was down at first, and stops nodes that shut down or are removed', async () => {
    const { networks, node, next, drain, poll } = await startLoop({ engine });
    await networks.crashNodes(N2);
    expect(await drain()).toEqual(['n1 started']);
    await networks.restartNodes(N2);
    expect(await drain()).toEqual(['n2 started']);
    await node('n1').shutdown({});
    expect(await next()).toBe('n1 stopped');
    await networks.removeNodes(N2);
    expect(await drain(fromDuration((await networks.getNetwork({})).network?.time) + 300)).toEqual(['n2 stopped']);
    expect((await poll(PAST)).event).toBeUndefined();
  });

  test('returns a member snapshot after each start, and then the changes', async () => {
    const { networks, node, poll, next } = await startLoop({ engine, topology: '', join: ['n1'] }, ['n1']);
    await networks.awaitConverged({});
    expect((await poll(PAST)).event?.hasMembership).toBe(true);
    await node('n2').updateTags({ tags: { role: 'worker' } });
    expect(await next()).toBe('n1 memberSnapshot');
    expect((await poll(FAR_MS)).event?.payload?.value).toMatchObject({
      member: { name: 'n2', tags: { role: 'worker' } },
    });
  });

  test('returns an event again if its response was lost, unless the node has stopped', async () => {
    const { networks, node, state, next, drain } = await startLoop({ engine }, ['n2']);
    await drain();
    await node('n2').sendMessage({ text: 'a' });
    for (let attempt = 0; attempt < 2; attempt++) {
      expect(await next()).toBe('n2 a');
      state.eventCount--;
    }
    await networks.crashNodes(N2);
    expect(await next()).toBe('n2 stopped');
    state.eventCount--;
    expect(await drain()).toEqual(['n2 stopped']);
  });

  test('keeps a message whose response was lost if the response of a later pause is also lost', async () => {
    const { networks, node, state, next, drain } = await startLoop({ engine }, ['n2']);
    await drain();
    await node('n2').batchSendMessages({ texts: ['a', 'b'] });
    expect(await next()).toBe('n2 a');
    state.eventCount--;
    await networks.pauseNodes(N2);
    expect(await next()).toBe('n2 paused');
    state.eventCount--;
    await networks.resumeNodes(N2);
    expect([await next(), await next(), await next()]).toEqual(['n2 paused', 'n2 resumed', 'n2 a']);
  });

  test('ends a waiting call without nodes when the network is deleted', async () => {
    const { networks, poll } = await startLoop({ engine }, []);
    if (engine === 'emulated') await networks.setSpeed({ speed: 1 });
    const waiting = callError(poll(FAR_MS));
    await networks.getNetwork({});
    await networks.deleteNetwork({});
    expect(await waiting).toMatchObject({ reason: 'CLOSED' });
  });

  test('ends a waiting call when another call polls, the call is canceled or the network is deleted', async () => {
    const { networks, poll, drain } = await startLoop({ engine });
    if (engine === 'emulated') await networks.setSpeed({ speed: 1 });
    await drain();
    const controller = new AbortController();
    const [replaced, canceled] = [callError(poll(FAR_MS)), poll(FAR_MS, controller.signal)];
    expect(await replaced).toMatchObject({ reason: 'INVALID_STATE' });
    controller.abort();
    await expect(canceled).rejects.toThrow(/abort/);
    const waiting = callError(poll(FAR_MS));
    await networks.getNetwork({});
    await networks.deleteNetwork({});
    expect(await waiting).toMatchObject({ reason: 'CLOSED' });
  });
});

describe('PollEventLoop in real time', () => {
  test('returns one message per node for each deadline that has passed, and none for a negative deadline', async () => {
    const { networks, node, drain } = await startLoop({ engine: 'local' });
    await node('n1').batchSendMessages({ texts: ['a', 'b', 'c'] });
    await networks.awaitConverged({});
    expect(await drain()).toEqual(['n1 started', 'n2 started']);
    expect(await drain(1)).toEqual(['n1 a', 'n2 a']);
    expect(await drain()).toEqual([]);
    expect(await drain(2)).toEqual(['n1 b', 'n2 b']);
  });
});

describe('PollEventLoop in virtual time', () => {
  test('stops the clock when a message arrives, and otherwise at the deadline', async () => {
    const { node, poll, drain } = await startLoop({}, ['n2']);
    await drain(1_000);
    await node('n1').sendMessage({ text: 'a' });
    const { time, event } = await poll(FAR_MS);
    const acceptedAt = event?.payload?.$case === 'message' ? fromTimestamp(event.payload.value.acceptTime) : 0;
    expect(fromDuration(time)).toBeCloseTo(acceptedAt - VIRTUAL_EPOCH_MS, 2);
    expect(await poll(5_000.25)).toMatchObject({ time: toDuration(5_000.25), event: undefined });
  });

  test('with storage, returns a message at the time at which ListMessages first returns it', async () => {
    const [polled, listed] = [await startLoop({ storage: true }, ['n2']), await startLoop({ storage: true })];
    for (const { drain, node } of [polled, listed]) {
      await drain(1_000);
      await node('n1').sendMessage({ text: 'a' });
    }
    await listed.node('n2').listMessages({ waitTimeout: toDuration(FAR_MS) });
    const { time, event } = await polled.poll(FAR_MS);
    expect([summarize(event), time]).toEqual(['n2 a', (await listed.networks.getNetwork({})).network?.time]);
  });

  test('lets nodes take turns, and returns no message if the deadline has passed', async () => {
    const { networks, node, drain } = await startLoop({}, ['n2', 'n1']);
    await node('n1').batchSendMessages({ texts: ['a', 'b'] });
    await networks.advance({ duration: toDuration(1_000) });
    expect(await drain(500)).toEqual(['n1 started', 'n2 started']);
    expect(await drain(2_000)).toEqual(['n1 a', 'n2 a', 'n1 b', 'n2 b']);
  });

  test('returns the messages of a stdio node', async () => {
    const { networks, node } = await startTestServer({ programs: { allowsPrograms: true } });
    await networks.createNetwork(toCreateRequest({ topology: 'line', nodes: 2, external: STDIO_NODE }));
    await node('n1').sendMessage({ text: 'a' });
    const request = { nodes: ['n2'], deadline: toDuration(FAR_MS) };
    const { loopId } = await networks.pollEventLoop(request);
    expect(summarize((await networks.pollEventLoop({ ...request, loopId, eventCount: 1n })).event)).toBe('n2 a');
  });

  test('fails if a node has discarded an unread message', async () => {
    const { networks, node, drain, poll } = await startLoop({ settings: { maxLogEntries: 16 } }, ['n1']);
    await drain();
    for (let count = 0; count < 40; count++) {
      await node('n1').sendMessage({ text: 'a' });
      await networks.advance({ duration: toDuration(100) });
    }
    expect(await callError(poll(FAR_MS))).toMatchObject({ reason: 'RESUME_TOKEN_EXPIRED' });
    await expect(poll(FAR_MS)).rejects.toThrow(/increase the maxLogEntries or maxLogBytes setting/);
  });

  test('rejects invalid requests, and deletes closed and least recently polled loops', async () => {
    const { networks, state, drain } = await startLoop();
    await drain();
    const reasonOf = async (overrides: object) =>
      (await callError(networks.pollEventLoop({ ...state, deadline: toDuration(0), ...overrides }))).reason;
    expect(await reasonOf({ deadline: undefined })).toBe('INVALID_REQUEST');
    expect(await reasonOf({ eventCount: 9n })).toBe('INVALID_REQUEST');
    expect(await reasonOf({ nodes: ['n9'] })).toBe('UNKNOWN_NODE');
    let loopId = '';
    for (let count = 0; count < 64; count++)
      ({ loopId } = await networks.pollEventLoop({ nodes: ['n1'], deadline: toDuration(PAST) }));
    expect(await reasonOf({})).toBe('INVALID_STATE');
    await networks.pollEventLoop({ loopId, deadline: toDuration(PAST) });
    expect(await reasonOf({ loopId })).toBe('INVALID_STATE');
  });
});
