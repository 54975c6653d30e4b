// Measures the frame time, responsiveness and memory growth of the web UI in Chromium.

import { findBrowser, MISSING_BROWSER } from '../../scripts/lib/browser.mjs';
import { figureRow, type Job, type Measurement } from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

/**
 * A load that keeps 10,000 datagrams in flight. `rate` is in datagrams per second. The link `delay` and the `age` of
 * the network are in milliseconds.
 */
const LARGE = { nodes: 1_000, rate: 2_600, delay: 5_000, age: 30_000 };
const SMALL = { nodes: 100, rate: 1_000, delay: 100, age: 60_000 };

const lacks = (): string | undefined => (findBrowser() === undefined ? MISSING_BROWSER : undefined);

const job = (name: string, load: object): Job => ({
  name,
  hasNoDatagrams: true,
  run: () => askOnce('page', name, load),
});

export const page: Measurement = {
  name: 'page',
  about:
    'The web page in Chromium, with a network of 1,000 nodes and 10,000 datagrams under way in which the same happens all the time; to open it, one of 100 nodes',
  repetitions: 5,
  lacks,
  jobs: [job('frames', LARGE), job('scrub', LARGE), job('opening', { nodes: 100 })],
  rows: [
    figureRow('page.script.median', 'script for a frame, processor time: median', 'ms', ['frames', 'median']),
    figureRow('page.script.most', 'script for a frame, processor time: 95th percentile', 'ms', ['frames', 'most']),
    figureRow('page.scrub', 'from a press on the time line to the picture of that time', 'ms', [
      'scrub',
      'milliseconds',
    ]),
    figureRow('page.opening', 'from opening the page to the first movement', 'ms', ['opening', 'milliseconds']),
  ],
};

export const pageMemory: Measurement = {
  name: 'page-memory',
  about:
    'The web page with a network of 100 nodes that sends 1,000 datagrams a second, for ten minutes: memory after a collection each minute',
  repetitions: 1,
  lacks,
  jobs: [job('memory', SMALL)],
  rows: [
    figureRow('page-memory.first', 'after the first minute', 'MB', ['memory', 'megabytes']),
    figureRow('page-memory.growth', 'growth after that, at most', 'MB', ['memory', 'growth']),
  ],
};
