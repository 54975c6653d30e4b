// Client-side routing based on the URL fragment, and tracking of tab visibility.

import { timestampMs } from '@bufbuild/protobuf/wkt';
import { signal } from '@preact/signals';
import type { Network } from '../gen/web/peerster/v1alpha/network_pb.js';
import { decodePercentEncoding } from '../text/percent-encoding.js';
import type { NodeRef } from './api/api.js';

/** The parsed URL fragment, which determines the current view. */
export interface PageRoute {
  /** Network name from a fragment of the form `#/NETWORK` or `#/NETWORK/NODE`. */
  readonly network: string | undefined;
  /** The result of `instanceOf`, from a fragment that starts with `#/NETWORK@INSTANCE`. */
  readonly instance?: string | undefined;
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

/** Returns the URL fragment for a network or one of its nodes. A link within the open network keeps its instance. */
export function linkTo(network: string, node?: string): string {
  const current = route.peek();
  const instance = current.network === network && current.instance !== undefined ? `@${current.instance}` : '';
  return `#/${encodeURIComponent(network)}${instance}${node === undefined ? '' : `/${encodeURIComponent(node)}`}`;
}

/** Returns the URL fragment that opens exactly this network, and never a later network with the same name. */
export function linkToNetwork(network: Network): string {
  return `#/${encodeURIComponent(network.name)}@${instanceOf(network)}`;
}

/** Returns the creation time in base 36, which distinguishes networks that have had the same name. */
export function instanceOf({ createTime }: Network): string {
  return (createTime === undefined ? 0 : timestampMs(createTime)).toString(36);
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
  const [, name = '', instance, rest = ''] = /^#\/([^/]*?)(?:@([0-9a-z]{8,9}))?(?:\/(.*))?$/s.exec(hash) ?? [];
  const [network, node] = [name, ...rest.split('/')].map(decodePercentEncoding);
  return { network: network || undefined, instance, node: node || undefined, page: undefined };
}
