// Tests how the API maps errors and unexpected exceptions to gRPC statuses.

import { Client, credentials, type ServiceError } from '@grpc/grpc-js';
import * as fc from 'fast-check';
import { type CallContext, Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { createHealthService } from '../../src/api/health-service.js';
import { toStatus } from '../../src/api/status.js';
import { type ErrorCode, PeersterError } from '../../src/core/protocol/errors.js';
import { NodeServiceDefinition } from '../../src/gen/peerster/v1/node.js';
import { FakeControl } from './fake-control.js';
import { callError, startTestServer, stepReader } from './test-server.js';

const TABLE: readonly [ErrorCode, Status][] = [
  ['INVALID_TEXT', Status.INVALID_ARGUMENT],
  ['TEXT_TOO_LONG', Status.INVALID_ARGUMENT],
  ['INVALID_NAME', Status.INVALID_ARGUMENT],
  ['INVALID_ADDRESS', Status.INVALID_ARGUMENT],
  ['INVALID_SETTING', Status.INVALID_ARGUMENT],
  ['INVALID_REQUEST', Status.INVALID_ARGUMENT],
  ['REQUEST_ID_REUSED', Status.INVALID_ARGUMENT],
  ['TOO_MANY_PEERS', Status.RESOURCE_EXHAUSTED],
  ['TOO_MANY_CONNECTIONS', Status.RESOURCE_EXHAUSTED],
  ['TOO_MANY_STREAMS', Status.RESOURCE_EXHAUSTED],
  ['REQUEST_TOO_LARGE', Status.RESOURCE_EXHAUSTED],
  ['REPLICAS_UNAVAILABLE', Status.UNAVAILABLE],
  ['MESSAGE_DISCARDED', Status.FAILED_PRECONDITION],
  ['DISK_FULL', Status.UNAVAILABLE],
  ['BACKLOG_FULL', Status.RESOURCE_EXHAUSTED],
  ['HANDOVER_FAILED', Status.DATA_LOSS],
  ['IDS_EXHAUSTED', Status.RESOURCE_EXHAUSTED],
  ['RESUME_TOKEN_EXPIRED', Status.OUT_OF_RANGE],
  ['OFFSET_OUT_OF_RANGE', Status.OUT_OF_RANGE],
  ['TIMED_OUT', Status.DEADLINE_EXCEEDED],
  ['UNSUPPORTED', Status.UNIMPLEMENTED],
  ['NO_ROUTE', Status.NOT_FOUND],
  ['UNKNOWN_SEARCH', Status.NOT_FOUND],
  ['TOO_MANY_SEARCHES', Status.RESOURCE_EXHAUSTED],
  ['CLOSED', Status.UNAVAILABLE],
];

test('toStatus maps each error code to the expected gRPC status', () => {
  expect(TABLE.map(([code]) => [code, toStatus(new PeersterError(code, 'in words')).error.code])).toEqual(TABLE);
});

test('an unexpected exception fails only the current call with INTERNAL, and its details are hidden from the client', async () => {
  const control = new FakeControl();
  control.command = () => {
    throw new TypeError('a secret of the node');
  };
  const { client, internalErrors } = await startTestServer(control);
  const { code, reason, message } = await callError(client.sendMessage({ text: 'x' }));
  expect({ code, reason }).toEqual({ code: Status.INTERNAL, reason: 'INTERNAL' });
  expect(message).not.toContain('secret');
  expect(internalErrors).toEqual([new TypeError('a secret of the node')]);
  expect((await client.getNode({})).node?.name).toBe('ann');
});

test('an unexpected exception in a watch fails the stream with INTERNAL', async () => {
  const control = new FakeControl();
  const { client, internalErrors } = await startTestServer(control);
  const watch = stepReader(client.watchRumors({}));
  await watch.next();
  control.log.at = () => {
    throw new TypeError('broken');
  };
  control.accept('bob', 'x');
  control.notifyChange();
  expect(await callError(watch.next())).toMatchObject({ code: Status.INTERNAL, reason: 'INTERNAL' });
  expect(internalErrors).toHaveLength(1);
  expect(control.listeners).toBe(0);
});

test('toStatus truncates long messages and replaces unpaired surrogates', async () => {
  const cases = ['\uD83D', '🦎'.repeat(10_000), `${'x'.repeat(599)}🦎`];
  for (const text of cases) {
    const { error, details } = toStatus(new PeersterError('INVALID_ADDRESS', text, { address: text }));
    expect(() => encodeURI(error.details)).not.toThrow();
    expect(error.details.length).toBeLessThan(1_000);
    // Base64 encoding increases the size by a third, and clients accept only about 8 KiB of trailers.
    expect(details.length).toBeLessThan(6_000);
  }
});

/** The limit of gRPC clients for trailers, minus an allowance for the field names and the other fields. */
const MAX_STATUS_BYTES = 8_192 - 1_000;

test.each(['x', '%', 'é', '漢', '🦎'])('toStatus fits long texts of "%s" into the trailers', (character) => {
  const text = character.repeat(3_000);
  for (const count of [1, 3, 10]) {
    const values = Object.fromEntries(Array.from({ length: count }, (_, index) => [`value${index}`, text]));
    const { error, details } = toStatus(new PeersterError('INVALID_ADDRESS', text, { ...values, last: 'intact' }));
    const bytes = Buffer.from(details);
    expect(encodeURI(error.details).length + bytes.toString('base64').length).toBeLessThan(MAX_STATUS_BYTES);
    expect(error.details).toMatch(new RegExp(`^${character}{100,}…$`, 'u'));
    expect(bytes.toString()).toContain('intact');
  }
});

test('a health check fits the name of an unknown service into the trailers', async () => {
  const { check } = createHealthService([], new AbortController().signal);
  await expect(check({ service: '漢'.repeat(3_000) }, {} as CallContext)).rejects.toMatchObject({
    details: expect.stringMatching(/^unknown service "漢{1,200}…$/),
  });
});

/** Calls a method with arbitrary request bytes, and resolves to the final status, which may be OK. */
function callRaw(
  client: Client,
  name: keyof typeof NodeServiceDefinition.methods,
  bytes: Buffer,
): Promise<Pick<ServiceError, 'code' | 'metadata'>> {
  const { name: method, responseStream } = NodeServiceDefinition.methods[name];
  const path = `/peerster.v1.NodeService/${method}`;
  const asItIs = (value: Buffer) => value;
  return new Promise((resolve) => {
    if (!responseStream) {
      const call = client.makeUnaryRequest(path, asItIs, asItIs, bytes, { deadline: Date.now() + 5_000 }, () => {});
      call.on('status', resolve);
      return;
    }
    const call = client.makeServerStreamRequest(path, asItIs, asItIs, bytes, { deadline: Date.now() + 5_000 });
    call.on('data', () => call.cancel());
    call.on('error', () => {});
    call.on('status', resolve);
  });
}

const METHODS = Object.keys(NodeServiceDefinition.methods) as (keyof typeof NodeServiceDefinition.methods)[];

test('every method rejects an undecodable request with INVALID_ARGUMENT', async () => {
  const { server, control } = await startTestServer();
  const raw = new Client(server.address, credentials.createInsecure());
  for (const method of METHODS) {
    const { code, metadata } = await callRaw(raw, method, Buffer.from([0x0a, 0xff, 0x01]));
    expect([method, code]).toEqual([method, Status.INVALID_ARGUMENT]);
    expect(metadata.get('grpc-status-details-bin')).toHaveLength(1);
  }
  raw.close();
  expect(control.closing.aborted).toBe(false);
});

test('randomly generated requests cause no internal errors', { tags: ['slow'] }, async () => {
  const { server, client, internalErrors, control } = await startTestServer();
  for (let i = 0; i < 20; i++) control.accept('bob', 'x');
  const raw = new Client(server.address, credentials.createInsecure());
  const requests = METHODS.filter((method) => method !== 'shutdown' && method !== 'awaitRumors');
  // Bytes that are structured like protobuf fields exercise more code than purely random bytes do.
  const field = fc.tuple(fc.integer({ min: 1, max: 6 }), fc.constantFrom(0, 1, 2, 5), fc.uint8Array({ maxLength: 12 }));
  const message = fc
    .array(field, { maxLength: 4 })
    .map((fields) =>
      Buffer.concat(
        fields.map(([number, type, bytes]) =>
          Buffer.from([(number << 3) | type, ...(type === 2 ? [bytes.length] : []), ...bytes]),
        ),
      ),
    );
  await fc.assert(
    fc.property(fc.constantFrom(...requests), message, async (method, bytes) => {
      const { code } = await callRaw(raw, method, bytes);
      expect([Status.INTERNAL, Status.UNKNOWN]).not.toContain(code);
    }),
    { numRuns: 150 },
  );
  raw.close();
  expect(internalErrors).toEqual([]);
  expect((await client.getNode({})).node?.name).toBe('ann');
});
