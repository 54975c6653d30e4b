// Browser scripts for the screenshots of the web UI.

/** Interval between captured frames. Animations play at half speed, so each frame is displayed for twice this long. */
const FRAME_INTERVAL_MS = 100;
/** How long the last frame of an animation is displayed, so that viewers have time to read its text. */
const READING_TIME_MS = 2_500;

const LAYOUT_SETTLE_MS = 2_000;

const SIZE = { width: 1280, height: 700 };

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
      await api('NetworkService/CreateNetwork', { name: network, seed: 4, topology, links, strategy: 'mongering' });
      const groups = [{ names: ['n1..n12'] }, { names: ['n13..n24'] }];
      await api('NetworkService/AddFaults', {
        network,
        faults: [{ id: 'cut', linkFailure: {}, selection: { groups } }],
      });
      await api('NetworkService/SetSpeed', { network, speed: 0.3 });
      await page.goto(`${url}#/${network}`);
      await page.getByText('Click a node').waitFor();
      await waitForGraph(page);
      await page.getByRole('button', { name: 'n3', exact: true }).press('Enter');
      await page.getByRole('button', { name: 'n3', exact: true }).blur();
      await page.getByText(/^Delivered \(([4-9]|1\d) of 24\)/).waitFor();
      await captureFrames(page, capture, 20);
      await api('NetworkService/HealFaults', { network });
      await captureFrames(page, capture, 35);
      await capture(READING_TIME_MS);
    },
  },
  {
    name: 'lesson',
    size: SIZE,
    /** Steps through the lesson on partitions and answers its questions. */
    async script({ page, url, capture }) {
      await page.goto(`${url}#/lesson-cut-1`);
      const answer = page.getByRole('button', { name: 'Only the west' });
      await answer.waitFor();
      await waitForGraph(page);
      await captureFrames(page, capture, 3);
      await answer.click();
      await captureFrames(page, capture, 12);
      await page.getByRole('button', { name: 'Yes' }).click();
      await captureFrames(page, capture, 25);
      await page.getByText('Your answer: Yes').waitFor();
      await capture(READING_TIME_MS);
    },
  },
  {
    name: 'node',
    size: SIZE,
    /** Nodes exchange messages, and then one node searches for a file and downloads it. */
    async script({ page, api, url, capture }) {
      const names = ['ann', 'bob', 'eve'];
      await api('NetworkService/CreateNetwork', {
        name: 'friends',
        seed: 1,
        topology: { name: 'complete', nodes: 3 },
        names,
      });
      await api('NetworkService/SetSpeed', { network: 'friends', speed: 5 });
      const sendFrom = (node, message) =>
        api('NodeService/SendMessage', message, { 'peerster-network': 'friends', 'peerster-node': node });
      await fetch(`${url}files/minutes.txt?network=friends&node=bob`, {
        method: 'PUT',
        body: 'Meeting minutes.\n'.repeat(500),
      });
      await page.goto(`${url}#/friends/ann`);
      await sendFrom('eve', { text: 'The meeting is at noon.' });
      await page.locator('.message', { hasText: 'The meeting is at noon.' }).waitFor();
      await capture(1_500);
      await page.getByLabel('Message to everyone').fill('Who has the minutes from the last meeting?');
      await capture(1_000);
      await page.keyboard.press('Enter');
      await page.locator('.message', { hasText: 'Who has the minutes' }).waitFor();
      await sendFrom('bob', { text: 'I do. Search for them.' });
      await page.locator('.message', { hasText: 'I do. Search for them.' }).waitFor();
      await capture(1_500);
      await page.getByRole('tab', { name: 'Files' }).click();
      await page.getByLabel('Search for files on other nodes').fill('minutes');
      await page.getByRole('button', { name: 'Search' }).click();
      await page.getByRole('button', { name: 'Download' }).first().click();
      await capture(1_500);
      await page.getByRole('link', { name: 'Save' }).waitFor();
      await capture(READING_TIME_MS);
    },
  },
];

/** Waits until the graph is drawn and its layout has settled. Node labels appear only after the first layout step. */
async function waitForGraph(page) {
  await page.locator('.handles button').first().waitFor({ state: 'attached' });
  await page.waitForTimeout(LAYOUT_SETTLE_MS);
}

async function captureFrames(page, capture, frames) {
  for (let frame = 0; frame < frames; frame++) {
    await capture(2 * FRAME_INTERVAL_MS);
    await page.waitForTimeout(FRAME_INTERVAL_MS);
  }
}
