// The root component of the web UI. It selects a view from the URL fragment and the kind of backend, and renders the
// page header.

import { type ReadonlySignal, signal, useSignal } from '@preact/signals';
import { useCallback, useEffect, useMemo } from 'preact/hooks';
import { readAll } from '../../clients/typescript/src/values.js';
import type { Network } from '../gen/web/peerster/v1alpha/network_pb.js';
import { type Api, describeError, isConnectionError, isPermanentError } from './api/api.js';
import { LessonList } from './lessons/lesson-card.js';
import { INTRO_LESSON, lessonNetworkName, openLesson, parseLessonName, randomSeed } from './lessons/lessons.js';
import { NetworkList } from './network/network-list.js';
import { NetworkView } from './network/network-view.js';
import { REPLAY_FRAGMENT } from './network/replay.js';
import { ReplayView } from './network/replay-view.js';
import { areSidePanelsOpen } from './network/session.js';
import { NodeView } from './node/node-view.js';
import { linkTo, type PageRoute, route } from './route.js';
import { wait } from './ui/browser.js';
import { CommandError, useCommand } from './ui/controls.js';

/** Root component. Displays a node, a network, a lesson, a replay or the list of networks. */
export function App({ api }: { readonly api: Api }) {
  const server = useServer(api).value;
  const currentRoute = server.kind === 'node' ? { network: undefined, node: undefined, page: undefined } : route.value;
  const isHome = currentRoute.network === undefined && currentRoute.page === undefined;
  const home = isHome && server.kind === 'networks' ? findHomeRedirect(server.networks) : undefined;
  // Redirect to the network's own URL, so that the view stays open if more networks are created.
  useEffect(() => {
    if (home !== undefined) location.replace(home);
  }, [home]);
  return (
    <>
      <Header api={api} currentRoute={currentRoute} />
      {/* Changing the key makes Preact recreate the element on each route change, which resets the scroll position. */}
      <main key={JSON.stringify(currentRoute)}>
        {home === undefined && <Content api={api} server={server} currentRoute={currentRoute} />}
      </main>
    </>
  );
}

/**
 * Returns the URL that the home page redirects to: the introductory lesson if there are no networks, or the network
 * itself if there is exactly one. Returns undefined if the network list should be displayed.
 */
function findHomeRedirect([first, second]: readonly Network[]): string | undefined {
  if (first === undefined) return linkTo(lessonNetworkName(INTRO_LESSON));
  return second === undefined ? linkTo(first.name) : undefined;
}

function Content({
  api,
  server,
  currentRoute: { network, node, page },
}: {
  readonly api: Api;
  readonly server: ServerState;
  readonly currentRoute: PageRoute;
}) {
  if (server.kind === 'node') return <NodeView api={api} name={undefined} />;
  if (network !== undefined && node !== undefined) return <NodeView api={api} name={{ network, node }} />;
  if (network !== undefined)
    return parseLessonName(network) === undefined ? (
      <NetworkView api={api} name={network} />
    ) : (
      <LessonView api={api} name={network} />
    );
  if (server.kind === 'networks' && `#${page}`.startsWith(REPLAY_FRAGMENT))
    return <ReplayView api={api} fragment={`#${page}`} />;
  if (server.kind === 'networks') return <NetworkList api={api} networks={server.networks} />;
  return <ConnectingPlaceholder server={server} />;
}

/** Creates and displays the network of a lesson. Recreates the network if the server has deleted it. */
function LessonView({ api, name }: { readonly api: Api; readonly name: string }) {
  const { lesson, seed } = parseLessonName(name) as NonNullable<ReturnType<typeof parseLessonName>>;
  const command = useCommand();
  const isOpen = useSignal(false);
  const open = useCallback(() => {
    // Connection errors are ignored here. The network view reports them, and calls `open` again if it finds no network
    // after reconnecting.
    const create = () =>
      openLesson(api, lesson, seed as number).catch((error: unknown) => {
        if (!isConnectionError(error)) throw error;
      });
    return command.run(create);
  }, [api, command, lesson, seed]);
  useEffect(() => {
    if (seed === undefined) location.replace(linkTo(lessonNetworkName(lesson, randomSeed())));
    else void open().then((isCreated) => (isOpen.value = isCreated));
  }, [isOpen, lesson, open, seed]);
  return isOpen.value ? (
    <NetworkView api={api} name={name} lesson={lesson} onEnded={() => void open()} />
  ) : (
    <CommandError of={command} />
  );
}

/** Placeholder that is displayed until the first successful response from the server. */
function ConnectingPlaceholder({ server }: { readonly server: ServerState }) {
  return server.kind === 'failed' ? (
    <p class="start failure" role="alert">
      Cannot load the page: {server.reason}.
    </p>
  ) : (
    <p class="start" role="status">
      Connecting…
    </p>
  );
}

/** Polling interval while no network is open or the server is unreachable, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;

/** The connection state of the backend and, once connected, whether it is a standalone node or a network server. */
type ServerState =
  | { readonly kind: 'connecting' | 'node' }
  | { readonly kind: 'networks'; readonly networks: readonly Network[] }
  | { readonly kind: 'failed'; readonly reason: string };

/**
 * Fetches the server's networks after each route change. Keeps polling while no network is open, because another client
 * may create one.
 */
function useServer(api: Api): ReadonlySignal<ServerState> {
  const { value: currentRoute } = route;
  // Reset the state on each route change, because the previous result may be stale.
  const server = useMemo(
    () => signal<ServerState>({ kind: api.hasNetworks ? 'connecting' : 'node' }),
    [api, currentRoute],
  );
  useEffect(() => {
    if (!api.hasNetworks) return undefined;
    const stop = new AbortController();
    const poll = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        const found = await fetchServerState(api, stop.signal);
        if (stop.signal.aborted) return;
        // Keep the current view after a failed poll instead of replacing it with an error page.
        if (found.kind !== 'failed' || server.value.kind === 'connecting' || server.value.kind === 'failed')
          server.value = found;
        if (found.kind === 'networks' && currentRoute.network !== undefined) return;
        await wait(POLL_INTERVAL_MS);
      }
    };
    void poll();
    return () => stop.abort();
  }, [api, server, currentRoute]);
  return server;
}

async function fetchServerState(api: Api, signal: AbortSignal): Promise<ServerState> {
  try {
    const networks = await readAll((page) => api.networks.listNetworks(page, { signal }), 'networks');
    return { kind: 'networks', networks };
  } catch (error) {
    return { kind: 'failed', reason: `${describeError(error)}${isPermanentError(error) ? '' : '. Retrying'}` };
  }
}

/** Page header with links to the home page, the lessons and the current network. */
function Header({ api, currentRoute: { network, node } }: { readonly api: Api; readonly currentRoute: PageRoute }) {
  const lesson = network === undefined ? undefined : parseLessonName(network)?.lesson;
  return (
    <header>
      <a href="#/">Peerster</a>
      {api.hasNetworks && <LessonList api={api} current={lesson} />}
      {network !== undefined && lesson === undefined && (
        <a class="place" href={linkTo(network)}>
          {network}
        </a>
      )}
      {network !== undefined && node === undefined && (
        <button
          type="button"
          aria-pressed={areSidePanelsOpen.value}
          onClick={() => (areSidePanelsOpen.value = !areSidePanelsOpen.value)}
        >
          Tools
        </button>
      )}
    </header>
  );
}
