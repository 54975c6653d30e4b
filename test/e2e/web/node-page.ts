// Helpers for the browser tests of a node's page.

import type { Page } from 'playwright-core';
import { callApi } from './call-api.js';

/** Two linked nodes, n1 and n2, in an emulated network whose clock advances only on request. */
export class NodePair {
  private constructor(private readonly url: string) {}

  static async create(url: string, options: object = {}): Promise<NodePair> {
    const topology = { name: 'line', nodes: 2 };
    await callApi(url, 'NetworkService/CreateNetwork', { name: 'pair', topology, ...options });
    return new NodePair(url);
  }

  control(method: string, request: object = {}): Promise<unknown> {
    return callApi(this.url, `NetworkService/${method}`, { network: 'pair', ...request });
  }

  call<Result>(node: string, method: string, request: object = {}): Promise<Result> {
    return callApi(this.url, `NodeService/${method}`, request, { 'peerster-network': 'pair', 'peerster-node': node });
  }

  advance(): Promise<unknown> {
    return this.control('Advance', { duration: '2s' });
  }

  /** Returns the texts in a node's log. */
  async texts(node = 'n1'): Promise<string[]> {
    const { messages = [] } = await this.call<{ messages?: { text: string }[] }>(node, 'ListMessages');
    return messages.map(({ text }) => text);
  }

  /** Opens the page of n1. */
  async open(page: Page): Promise<void> {
    await page.goto(`${this.url}#/pair/n1`);
    await page.getByLabel('Message to everyone').waitFor();
  }
}

/** Types each text into the compose form, key by key, and presses Enter after it. */
export async function submit(page: Page, ...texts: string[]): Promise<void> {
  await page.getByLabel(/^Message to /).focus();
  for (const text of texts) {
    await page.keyboard.type(text);
    await page.keyboard.press('Enter');
  }
}

/** Returns the text of each row in the message list, followed by its delivery state if it has one. */
export function readRows(page: Page): Promise<string[]> {
  return page
    .locator('[role=log] li')
    .evaluateAll((rows) =>
      rows.map((row) =>
        [row.querySelector('.text'), row.querySelector('.badge')].flatMap((part) => part?.textContent ?? []).join(': '),
      ),
    );
}
