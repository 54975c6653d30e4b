// Measures the frame time, responsiveness and memory growth of the web UI in Chromium.

import { findBrowser, MISSING_BROWSER } from '../../scripts/lib/browser.mjs';
import { type Job, type Measurement, metricRow } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

/**
 * A load that keeps 10,000 datagrams in flight. `rate` is in datagrams per second. The link `delay` and the `age` of
 * the network are in milliseconds.
 */
const LARGE = { nodes: 1_000, rate: 2_600, delay: 5_000, age: 30_000 };
const SMALL = { nodes: 100, rate: 1_000, delay: 100, age: 60_000 };

const checkPrerequisites = (): string | undefined => (findBrowser() === undefined ? MISSING_BROWSER : undefined);

const job = (name: string, load: object): Job => ({
  name,
  toleratesDrops: true,
  run: () => callOnce('page', name, load),
});

export const page: Measurement = {
  name: 'page',
  description:
    'The web UI in Chromium, showing 1,000 nodes with a steady 10,000 datagrams in flight. The page load time is measured with 100 nodes',
  repetitions: 5,
  isOptIn: true,
  checkPrerequisites,
  jobs: [job('frames', LARGE), job('scrub', LARGE), job('opening', { nodes: 100 })],
  rows: [
    metricRow('page.script.median', 'script CPU time per frame: median', 'ms', ['frames', 'median']),
    metricRow('page.script.p95', 'script CPU time per frame: 95th percentile', 'ms', ['frames', 'p95']),
    metricRow('page.scrub', 'time from a click on the timeline to the updated graph', 'ms', ['scrub', 'milliseconds']),
    metricRow('page.opening', 'time from opening the page to the first animation', 'ms', ['opening', 'milliseconds']),
  ],
};

export const pageMemory: Measurement = {
  name: 'page-memory',
  description:
    'Memory use of the web UI over ten minutes with 100 nodes and 1,000 datagrams per second, sampled every minute after garbage collection',
  repetitions: 1,
  isOptIn: true,
  checkPrerequisites,
  jobs: [job('memory', SMALL)],
  rows: [
    metricRow('page-memory.first', 'memory after the first minute', 'MB', ['memory', 'megabytes']),
    metricRow('page-memory.growth', 'maximum growth after the first minute', 'MB', ['memory', 'growth']),
  ],
};
