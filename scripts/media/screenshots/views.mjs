// Browser scripts for the screenshots of the web UI and the HTML report.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/**
 * Virtual time between the frames of an animation. Each frame is displayed for three times this long. The script steps
 * the clock, so that the number of frames does not depend on the speed of the machine.
 */
const FRAME_INTERVAL_MS = 100;
/** Time that the UI needs to animate one step of a paused network. */
const STEP_SETTLE_MS = 2_000;
/** Display time of the first and last frames of an animation, so that viewers can read their text. */
const READING_TIME_MS = 2_500;

const LAYOUT_SETTLE_MS = 2_000;
const MESSAGE_INTERVAL_MS = 1_500;

const SIZE = { width: 1280, height: 700 };
const TALL_SIZE = { width: 1280, height: 900 };

/**
 * The views to record, each with a script that sets up a network and performs the user actions. A script calls
 * `capture` to record a frame. The first frame must make sense on its own, because image viewers without APNG support
 * show only that frame.
 */
export const VIEWS = [
  {
    name: 'network',
    size: SIZE,
    /** A rumor spreads in one half of a partitioned network, and reaches the other half when the partition heals. */
    async script({ page, api, url, capture }) {
      const network = 'net1';
      const links = { delay: { uniform: { min: '0.1s', max: '0.2s' } } };
      const topology = { name: 'clusters:2', nodes: 24 };
      await api('NetworkService/CreateNetwork', { name: network, seed: 4, topology, links });
      const groups = [{ names: ['n1..n12'] }, { names: ['n13..n24'] }];
      await api('NetworkService/AddFaults', {
        network,
        faults: [{ id: 'cut', linkFailure: {}, selection: { groups } }],
      });
      await api('NetworkService/SetSpeed', { network, speed: 1 });
      await page.goto(`${url}#/${network}`);
      await page.getByText('The network is partitioned').waitFor();
      await waitForGraph(page);
      await page.getByRole('button', { name: 'n3', exact: true }).press('Enter');
      await page.getByRole('button', { name: 'n3', exact: true }).blur();
      await page.getByText('Delivered (12 of 24)').waitFor();
      await capture(READING_TIME_MS);
      await api('NetworkService/SetSpeed', { network, speed: 0 });
      await api('NetworkService/HealFaults', { network });
      while (!(await page.getByText('Delivered (24 of 24)').isVisible())) {
        await api('NetworkService/Advance', { network, duration: `${FRAME_INTERVAL_MS / 1_000}s` });
        await page.waitForTimeout(STEP_SETTLE_MS);
        await capture(3 * FRAME_INTERVAL_MS);
      }
      await capture(READING_TIME_MS);
    },
  },
  {
    name: 'lesson',
    size: SIZE,
    /** The first question of the lesson on partitions. */
    async script({ page, url, capture }) {
      await page.goto(`${url}#/lesson-cut-1`);
      await page.getByRole('button', { name: 'Only the west' }).waitFor();
      await waitForGraph(page);
      await capture(READING_TIME_MS);
    },
  },
  {
    name: 'cluster',
    size: TALL_SIZE,
    /** The network view of a cluster whose members have detected a crash. */
    async script({ page, api, url, capture }) {
      const network = 'cluster';
      await createCluster(api, network, 12);
      await page.goto(`${url}#/${network}`);
      await page.getByRole('button', { name: 'Tools' }).click();
      await waitForGraph(page);
      await api('NetworkService/CrashNodes', { network, nodes: { names: ['n3'] } });
      await api('NetworkService/Advance', { network, duration: '7.5s' });
      await page.getByText('All 11 nodes have noticed').first().waitFor();
      const observer = page.locator('.handles').getByRole('button', { name: /^n5/ });
      await observer.press('Enter');
      await observer.blur();
      await page.waitForTimeout(STEP_SETTLE_MS);
      // A long step leaves many packets on the graph, and a short step clears them.
      await api('NetworkService/Advance', { network, duration: '0.1s' });
      await waitForGraph(page);
      await capture(READING_TIME_MS);
    },
  },
  {
    name: 'node',
    size: TALL_SIZE,
    /** The dashboard of a cluster member, after some messages and the crash of another member. */
    async script({ page, api, url, capture }) {
      const network = 'cluster';
      await createCluster(api, network, 5);
      await api('NetworkService/SetSpeed', { network, speed: 2 });
      await page.goto(`${url}#/${network}/n1`);
      await page.getByRole('tab', { name: 'Members' }).waitFor();
      await api('NetworkService/CrashNodes', { network, nodes: { names: ['n3'] } });
      for (const [node, topic, text] of [
        ['n2', 'deploys', 'Version 4.2.1 is running on n2.'],
        ['n4', 'backups', 'The nightly backup is complete.'],
        ['n5', 'alerts', 'n3 does not respond. Taking over its jobs.'],
        ['n1', 'deploys', 'Version 4.2.2 is next.'],
      ]) {
        await api('NodeService/SendMessage', { topic, text }, { 'peerster-network': network, 'peerster-node': node });
        await page.locator('.message', { hasText: text }).waitFor();
        await page.waitForTimeout(MESSAGE_INTERVAL_MS);
      }
      await page.getByText('Crashed or').first().waitFor();
      await capture(READING_TIME_MS);
    },
  },
  {
    name: 'report',
    size: TALL_SIZE,
    /** The top of the HTML report on a partition. */
    async script({ page, capture }) {
      const path = resolve('.cache/screenshot-report.html');
      mkdirSync(dirname(path), { recursive: true });
      const command = ['network', 'run', 'examples/networks/partition.yaml', '--seed=1', `--html=${path}`];
      execFileSync(process.execPath, ['dist/peerster.cjs', ...command]);
      await page.goto(pathToFileURL(path).href);
      await capture(READING_TIME_MS);
    },
  },
];

/** Creates a self-organizing cluster and advances its clock until all nodes have joined. */
async function createCluster(api, network, nodes) {
  const networkFile = `{ nodes: ${nodes}, join: n1, links: { delay: 20-40 ms } }`;
  await api('NetworkService/CreateNetwork', { name: network, seed: 1, networkFile });
  await api('NetworkService/Advance', { network, duration: '5s' });
}

/** Waits until the graph is drawn and its layout has settled. Node labels appear only after the first layout step. */
async function waitForGraph(page) {
  await page.locator('.handles button').first().waitFor({ state: 'attached' });
  await page.waitForTimeout(LAYOUT_SETTLE_MS);
}
