import type { Measurement } from '../harness/measurement.js';
import { emulated } from './emulated.js';
import { loopEvents, loopSeeds } from './event-loop.js';
import { failures } from './failures.js';
import { firstMessage } from './first-message.js';
import { fixtures, fixturesMemory } from './fixtures.js';
import { idle } from './idle.js';
import { jetstream } from './jetstream.js';
import { latency } from './latency.js';
import { links } from './links.js';
import { newCluster } from './new-cluster.js';
import { page, pageMemory } from './page.js';
import { stalled } from './stalled.js';
import { start } from './start.js';
import { wholeTest } from './whole-test.js';

export const MEASUREMENTS: readonly Measurement[] = [
  wholeTest,
  newCluster,
  failures,
  jetstream,
  latency,
  stalled,
  start,
  firstMessage,
  idle,
  emulated,
  fixtures,
  fixturesMemory,
  loopEvents,
  loopSeeds,
  links,
  page,
  pageMemory,
];
