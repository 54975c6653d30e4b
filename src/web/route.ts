// Client-side routing based on the URL fragment, and tracking of tab visibility.

import { signal } from '@preact/signals';
import { decodePercentEncoding } from '../text/percent-encoding.js';
import type { NodeRef } from './api/api.js';

/** The parsed URL fragment, which determines the current view. */
export interface PageRoute {
  /** Network name from a fragment of the form `#/NETWORK` or `#/NETWORK/NODE`. */
  readonly network: string | undefined;
  readonly node: string | undefined;
  /** Page name from a fragment of the form `#PAGE`, for example `networks`. */
  readonly page: string | undefined;
}

export const NETWORK_LIST_FRAGMENT = '#networks';
export const LESSON_LIST_FRAGMENT = '#lessons';
/** URL fragment of the strategy editor. `#strategy/2` opens a draft, and `#strategy=…` encodes a challenge and code. */
export const STRATEGY_FRAGMENT = '#strategy';

export const route = signal(parseRoute(''));

/**
 * Whether the browser tab is visible. Hidden tabs should close their streams, because browsers allow only six
 * connections per server across all tabs.
 */
export const isPageVisible = signal(true);

/** Keeps `route` and `isPageVisible` in sync with the browser. Call this before the first render. */
export function trackBrowserState(): void {
  const readAddress = (): void => void (route.value = parseRoute(location.hash));
  const readVisibility = (): void => void (isPageVisible.value = !document.hidden);
  addEventListener('hashchange', readAddress);
  document.addEventListener('visibilitychange', readVisibility);
  readAddress();
  readVisibility();
}

/**
 * Replaces the current URL fragment, unless the user has just followed a link that `route` does not reflect yet. An
 * unconditional redirect would undo that navigation. Call this from a layout effect, which runs before `route` changes.
 */
export function redirect(fragment: string): void {
  if (JSON.stringify(parseRoute(location.hash)) === JSON.stringify(route.peek())) location.replace(fragment);
}

/** Returns the URL fragment for a network or one of its nodes. */
export function linkTo(network: string, node?: string): string {
  return `#/${[network, node].flatMap((name) => (name === undefined ? [] : encodeURIComponent(name))).join('/')}`;
}

/**
 * Returns the URL fragment for a tab of a node's dashboard.
 *
 * @param name Undefined for a standalone node.
 * @param partner The other node of the selected conversation, or undefined for the public conversation.
 */
export function linkToTab(name: NodeRef | undefined, tab: string, partner?: string): string {
  const path = name === undefined ? `#${tab}` : `${linkTo(name.network, name.node)}/${tab}`;
  return partner === undefined ? path : `${path}?${new URLSearchParams({ to: partner }).toString()}`;
}

/** Returns the `partner` of a fragment that `linkToTab` has created. */
export function readPartner(hash: string): string | undefined {
  return new URLSearchParams(hash.split('?')[1]).get('to') || undefined;
}

/** Parses a URL fragment. Malformed percent-encoding is kept as is instead of causing an error. */
export function parseRoute(hash: string): PageRoute {
  if (/^#[^/]/.test(hash)) return { network: undefined, node: undefined, page: hash.slice(1) };
  const [network, node] = hash.slice(2).split('/').map(decodePercentEncoding);
  return { network: network || undefined, node: node || undefined, page: undefined };
}
