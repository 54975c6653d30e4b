import { describe, expect, test } from 'vitest';
import { PLAIN_MODE } from '../../../../src/core/protocol/node-mode.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { settings } from '../../../../src/core/protocol/settings.js';
import { LocalEngine } from '../../../../src/testbed/engines/local/local-engine.js';
import { checkCapacity, readSystemLimits } from '../../../../src/testbed/engines/sockets/capacity.js';
import { closeOnFailure } from '../../../../src/testbed/engines/sockets/node-instance.js';
import { makeLinks } from '../../../../src/testbed/scenario/topology/registry.js';
import { captureAsyncError, captureError } from '../../../support/capture-error.js';
import { IDEAL_LINKS } from '../test-engine.js';

const MACHINE = { descriptors: 1_024, ports: 28_232, memory: 2 ** 30 };
const NEEDS = { descriptors: 3, memory: 2 ** 20 };
const linksOf = (topology: string, nodes: number) => makeLinks(topology, nodes, new Random(1));

describe('checkCapacity', () => {
  test.each([
    ['complete', 300, 'require 90,000 UDP ports, but only 28,232 are available'],
    ['ring', 200, 'require 1,000 open sockets in this process, but only 768 are available'],
  ])("checkCapacity rejects a %s topology of %i nodes that exceeds the machine's limits", (topology, nodes, reason) => {
    expect(captureError(() => checkCapacity(linksOf(topology, nodes), NEEDS, MACHINE)).message).toContain(reason);
  });

  test('checkCapacity accepts a two-node network', () => {
    expect(() => checkCapacity(linksOf('line', 2), NEEDS, MACHINE)).not.toThrow();
  });

  test('checkCapacity rejects a network that needs too much memory', () => {
    const attempt = () => checkCapacity(linksOf('line', 20), { descriptors: 1, memory: 64 * 2 ** 20 }, MACHINE);
    expect(captureError(attempt).message).toContain('require 1,280 MiB of memory, but only 1,024 are available');
  });

  test('readSystemLimits returns plausible limits for this machine', () => {
    const { descriptors, ports, memory } = readSystemLimits();
    expect(Math.min(descriptors, ports, memory)).toBeGreaterThan(100);
  });

  test('LocalEngine rejects 100,000 nodes and suggests the emulated engine', async () => {
    const nodes = Array.from({ length: 100_000 }, (_, node) => ({ name: `n${node}` }));
    const options = {
      mode: PLAIN_MODE,
      seed: 1,
      settings: settings({}),
      nodes,
      links: linksOf('ring', nodes.length),
      behavior: IDEAL_LINKS,
    };
    const { code, message } = await captureAsyncError(LocalEngine.open(options));
    expect(code).toBe('INVALID_SETTING');
    expect(message).toMatch(
      /^100,000 nodes and 100,000 links on real sockets require 300,000 UDP ports, but only [\d,]+ are available; use a smaller network or the emulated engine/,
    );
  });
});

/** Creates a fake resource whose pending work fails when the resource is closed, as a network's startup does. */
function createResource() {
  let fail: (reason: Error) => void = () => {};
  const closed = new Promise<never>((_resolve, reject) => (fail = reject));
  closed.catch(() => {});
  const resource = {
    closes: 0,
    closed,
    close: async (): Promise<void> => {
      resource.closes++;
      fail(new Error('closed'));
    },
  };
  return resource;
}

test('closeOnFailure closes the resource and throws the abort reason when the signal aborts', async () => {
  const resource = createResource();
  const controller = new AbortController();
  const startup = closeOnFailure(resource, controller.signal, () => resource.closed);
  controller.abort(new Error('enough'));
  await expect(startup).rejects.toThrow('enough');
  expect(resource.closes).toBeGreaterThan(0);
});

test('closeOnFailure does not start the work if the signal is already aborted', async () => {
  const resource = createResource();
  let hasStarted = false;
  const begin = async (): Promise<void> => void (hasStarted = true);
  await expect(closeOnFailure(resource, AbortSignal.abort(new Error('enough')), begin)).rejects.toThrow('enough');
  expect(hasStarted).toBe(false);
});

test('closeOnFailure closes the resource after a failure, but not after success or a later abort', async () => {
  const [failed, begun] = [createResource(), createResource()];
  await expect(closeOnFailure(failed, undefined, () => Promise.reject(new Error('no port')))).rejects.toThrow(
    'no port',
  );
  const controller = new AbortController();
  await closeOnFailure(begun, controller.signal, () => Promise.resolve());
  controller.abort();
  expect([failed.closes, begun.closes]).toEqual([1, 0]);
});
