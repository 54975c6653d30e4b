import { expect, test } from 'vitest';
import type { Api } from '../../../src/web/api/api.js';
import { PeerNames } from '../../../src/web/node/node-session.js';

const LINKS = [
  { a: 'n1', b: 'n3' },
  { a: 'n2', b: 'n1' },
  { a: 'n2', b: 'n3' },
];

function namesOf(node: string): { readonly names: PeerNames; readonly asked: string[] } {
  const asked: string[] = [];
  const api = {
    networks: {
      // Each page has one link, so a lookup that ignores later pages misses neighbors.
      listLinks: ({ pageToken }: { readonly pageToken?: string }) => {
        const next = Number(pageToken ?? '') + 1;
        return Promise.resolve({ links: [LINKS[next - 1]], nextPageToken: next < LINKS.length ? String(next) : '' });
      },
    },
    node: ({ node: name }: { readonly node: string }) => ({
      getNode: () => {
        asked.push(name);
        return Promise.resolve({ node: { name, gossipAddress: `virtual:${Number(name.slice(1)) - 1}` } });
      },
    }),
  };
  return { names: new PeerNames(api as unknown as Api, { network: 'net', node }), asked };
}

test('PeerNames resolves virtual addresses to the names of neighbors', async () => {
  const { names, asked } = namesOf('n1');
  expect(names.nameOf('virtual:2')).toBe('virtual:2');
  names.resolve(['virtual:2', 'virtual:1']);
  await expect.poll(() => names.nameOf('virtual:2')).toBe('n3');
  names.resolve(['virtual:2']);
  expect([names.nameOf('virtual:1'), asked]).toEqual(['n2', ['n3', 'n2']]);
});

test('PeerNames leaves IP addresses unchanged and does not look them up', () => {
  const { names, asked } = namesOf('n1');
  names.resolve(['127.0.0.1:5000']);
  expect([names.nameOf('127.0.0.1:5000'), asked]).toEqual(['127.0.0.1:5000', []]);
});
