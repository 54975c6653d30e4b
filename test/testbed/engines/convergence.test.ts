// Tests the convergence check, including crashed, paused and removed nodes.

import { expect, test } from 'vitest';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { ConvergenceTarget, makeConvergenceCheck } from '../../../src/testbed/engines/convergence.js';
import type { Engine } from '../../../src/testbed/engines/engine.js';
import type { ScenarioRunner } from '../../../src/testbed/runner/scenario-runner.js';
import { EMPTY_SCENARIO } from '../../../src/testbed/scenario/scenario.js';
import { openScenario } from '../../support/scenarios.js';

const NODES = 8;

/** Opens a line network whose link delay is longer than the route rumor interval. */
async function openLine(): Promise<ScenarioRunner> {
  const nodes = Array.from({ length: NODES }, (_, at) => ({ name: `n${at}` }));
  const links = [{ on: { links: 'all' }, fault: { kind: 'delay', distribution: 'constant', ms: 200 } }] as const;
  const scenario = {
    ...EMPTY_SCENARIO,
    nodes,
    topology: 'line',
    links,
    settings: { routeRumorInterval: 100, antiEntropy: 500 },
  };
  return openScenario(scenario, { seed: 1 });
}

function findOrigin(engine: Engine, node: number): string {
  return engine.vector(node).find(({ identifier }) => nodeNameOf(identifier) === engine.names[node])!.identifier;
}

function haveTheSameVector(engine: Engine): boolean {
  const vectors = engine.names.map(
    (_, node) => new Map(engine.vector(node).map(({ identifier, nextId }) => [identifier, nextId])),
  );
  return vectors.every((vector) => [...vector].every(([origin, nextId]) => vectors[0]?.get(origin) === nextId));
}

test('a network converges once every node has every message, even with route rumors in flight', async () => {
  const { engine, convergenceTarget: texts } = await openLine();
  await engine.time.until(() => false, 3_000);
  const isConverged = makeConvergenceCheck(engine, texts);
  expect([isConverged(), haveTheSameVector(engine)]).toEqual([true, false]);
  const id = await engine.publish(0, 'hello');
  const origin = findOrigin(engine, 0);
  expect(isConverged()).toBe(false);
  expect(await engine.time.until(isConverged, 60_000)).toBe(true);
  expect(engine.names.every((_, node) => engine.nextId(node, origin) > id)).toBe(true);
  expect(haveTheSameVector(engine)).toBe(false);
  expect(texts.nextIds()).toEqual(new Map([[origin, id + 1]]));
});

test('the convergence check ignores a message while only crashed nodes have it', async () => {
  const { engine, convergenceTarget: texts } = await openLine();
  await engine.time.until(() => false, 1_000);
  const isConverged = makeConvergenceCheck(engine, texts);
  const id = await engine.publish(0, 'hello');
  const origin = findOrigin(engine, 0);
  await engine.crash(0);
  expect([isConverged(), texts.nextIds().size]).toEqual([true, 0]);
  await engine.restart(0, 'kept');
  expect([isConverged(), texts.nextIds()]).toEqual([false, new Map([[origin, id + 1]])]);
  expect(await engine.time.until(isConverged, 60_000)).toBe(true);
  await engine.crash(0);
  await engine.crash(7);
  await engine.restart(7, 'lost');
  expect(isConverged()).toBe(false);
  expect(await engine.time.until(isConverged, 60_000)).toBe(true);
});

test('the convergence check waits for a paused node but not for a removed node', { tags: ['slow'] }, async () => {
  const { engine, convergenceTarget: texts } = await openLine();
  await engine.time.until(() => false, 1_000);
  const isConverged = makeConvergenceCheck(engine, texts);
  await engine.pause(7);
  await engine.publish(0, 'hello');
  expect(await engine.time.until(isConverged, 20_000)).toBe(false);
  await engine.remove(7);
  expect(isConverged()).toBe(true);
});

test('ConvergenceTarget ignores messages that nodes accepted before the target was created', async () => {
  const { engine } = await openLine();
  await engine.publish(0, 'early');
  expect(makeConvergenceCheck(engine, new ConvergenceTarget(engine))()).toBe(true);
});
