import { signal } from '@preact/signals';

/** What the address of the page names after its `#`. */
export interface Route {
  /** Of `#/NETWORK` and `#/NETWORK/NODE`. */
  readonly network: string | undefined;
  readonly node: string | undefined;
  /** Of `#PAGE`: what is no network, as `networks`, the list of them all. */
  readonly page: string | undefined;
}

export const ALL_NETWORKS = '#networks';

export const route = signal(readRoute(''));

/**
 * Whether the page can be seen, not another tab in its place. A browser opens six connections to a server, for all tabs together: one that nobody
 * sees should keep none of them.
 */
export const isPageSeen = signal(true);

/** Keeps both as the browser has them. To be called before the page is drawn. */
export function followBrowser(): void {
  const readAddress = (): void => void (route.value = readRoute(location.hash));
  const readVisibility = (): void => void (isPageSeen.value = !document.hidden);
  addEventListener('hashchange', readAddress);
  document.addEventListener('visibilitychange', readVisibility);
  readAddress();
  readVisibility();
}

/** The address of a network or a node in this page. */
export function linkTo(network: string, node?: string): string {
  return `#/${[network, node].flatMap((name) => (name === undefined ? [] : encodeURIComponent(name))).join('/')}`;
}

/** The route of an address. One that was cut off or mistyped leads as far as it can be read. */
export function readRoute(hash: string): Route {
  if (/^#[^/]/.test(hash)) return { network: undefined, node: undefined, page: hash.slice(1) };
  const [network, node] = hash.slice(2).split('/').map(decode);
  return { network: network || undefined, node: node || undefined, page: undefined };
}

function decode(name: string): string {
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}
