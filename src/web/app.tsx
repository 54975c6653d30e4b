// The root component of the web UI. It selects a view from the URL fragment and the kind of backend, and renders the
// page header.

import { type ReadonlySignal, signal, useSignal } from '@preact/signals';
import { useCallback, useEffect, useMemo } from 'preact/hooks';
import { readAll } from '../../clients/typescript/src/values.js';
import type { Network } from '../gen/web/peerster/v1alpha/network_pb.js';
import { type Api, describeError, isFinal, isLost } from './api/api.js';
import { LessonList } from './lessons/lesson-card.js';
import { drawSeed, HELLO, lessonOf, nameLesson, openLesson } from './lessons/lessons.js';
import { NetworkList } from './network/network-list.js';
import { NetworkView } from './network/network-view.js';
import { REPLAY_FRAGMENT } from './network/replay.js';
import { ReplayView } from './network/replay-view.js';
import { areToolsOpen } from './network/session.js';
import { NodeView } from './node/node-view.js';
import { linkTo, type Route, route } from './route.js';
import { wait } from './ui/browser.js';
import { Failure, useCommand } from './ui/controls.js';

/** Root component. Displays a node, a network, a lesson, a replay or the list of networks. */
export function App({ api }: { readonly api: Api }) {
  const server = useServer(api).value;
  const place = server.kind === 'node' ? { network: undefined, node: undefined, page: undefined } : route.value;
  const isHome = place.network === undefined && place.page === undefined;
  const home = isHome && server.kind === 'networks' ? findHome(server.networks) : undefined;
  // Redirect to the network's own URL, so that the view stays open if more networks are created.
  useEffect(() => {
    if (home !== undefined) location.replace(home);
  }, [home]);
  return (
    <>
      <Header api={api} place={place} />
      {/* The key recreates the element for each route, which resets the scroll position. */}
      <main key={JSON.stringify(place)}>
        {home === undefined && <Content api={api} server={server} place={place} />}
      </main>
    </>
  );
}

/**
 * Returns the URL that the home page redirects to: the introductory lesson if there are no networks, or the network
 * itself if there is exactly one. Returns undefined if the network list should be displayed.
 */
function findHome([first, second]: readonly Network[]): string | undefined {
  if (first === undefined) return linkTo(nameLesson(HELLO));
  return second === undefined ? linkTo(first.name) : undefined;
}

function Content({
  api,
  server,
  place: { network, node, page },
}: {
  readonly api: Api;
  readonly server: Server;
  readonly place: Route;
}) {
  if (server.kind === 'node') return <NodeView api={api} name={undefined} />;
  if (network !== undefined && node !== undefined) return <NodeView api={api} name={{ network, node }} />;
  if (network !== undefined)
    return lessonOf(network) === undefined ? (
      <NetworkView api={api} name={network} />
    ) : (
      <LessonView api={api} name={network} />
    );
  if (server.kind === 'networks' && `#${page}`.startsWith(REPLAY_FRAGMENT))
    return <ReplayView api={api} fragment={`#${page}`} />;
  if (server.kind === 'networks') return <NetworkList api={api} networks={server.networks} />;
  return <FirstCall server={server} />;
}

/** Creates and displays the network of a lesson. Recreates the network if the server has deleted it. */
function LessonView({ api, name }: { readonly api: Api; readonly name: string }) {
  const { lesson, seed } = lessonOf(name) as NonNullable<ReturnType<typeof lessonOf>>;
  const command = useCommand();
  const isOpen = useSignal(false);
  const open = useCallback(() => {
    // Connection errors are ignored here. The network view reports them, and calls `open` again if it finds no network
    // after reconnecting.
    const make = () =>
      openLesson(api, lesson, seed as number).catch((error: unknown) => {
        if (!isLost(error)) throw error;
      });
    return command.run(make);
  }, [api, command, lesson, seed]);
  useEffect(() => {
    if (seed === undefined) location.replace(linkTo(nameLesson(lesson, drawSeed())));
    else void open().then((isMade) => (isOpen.value = isMade));
  }, [isOpen, lesson, open, seed]);
  return isOpen.value ? (
    <NetworkView api={api} name={name} lesson={lesson} onEnded={() => void open()} />
  ) : (
    <Failure of={command} />
  );
}

/** Placeholder that is displayed until the first successful response from the server. */
function FirstCall({ server }: { readonly server: Server }) {
  return server.kind === 'failed' ? (
    <p class="start failure" role="alert">
      Cannot load the page: {server.why}.
    </p>
  ) : (
    <p class="start" role="status">
      Connecting…
    </p>
  );
}

/** Polling interval while no network is open or the server is unreachable, in milliseconds. */
const PERIOD = 1_000;

/** The kind of backend (a standalone node or a host of networks), or the state of the attempt to reach it. */
type Server =
  | { readonly kind: 'connecting' | 'node' }
  | { readonly kind: 'networks'; readonly networks: readonly Network[] }
  | { readonly kind: 'failed'; readonly why: string };

/**
 * Fetches the server's networks after each route change. Keeps polling while no network is open, because another client
 * may create one.
 */
function useServer(api: Api): ReadonlySignal<Server> {
  const { value: place } = route;
  // Reset the state on each route change, because the previous result may be stale.
  const server = useMemo(() => signal<Server>({ kind: api.hasNetworks ? 'connecting' : 'node' }), [api, place]);
  useEffect(() => {
    if (!api.hasNetworks) return undefined;
    const stop = new AbortController();
    const find = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        const found = await describeServer(api, stop.signal);
        if (stop.signal.aborted) return;
        // Keep the current view after a failed poll instead of replacing it with an error page.
        if (found.kind !== 'failed' || server.value.kind === 'connecting' || server.value.kind === 'failed')
          server.value = found;
        if (found.kind === 'networks' && place.network !== undefined) return;
        await wait(PERIOD);
      }
    };
    void find();
    return () => stop.abort();
  }, [api, server, place]);
  return server;
}

async function describeServer(api: Api, signal: AbortSignal): Promise<Server> {
  try {
    const networks = await readAll((page) => api.networks.listNetworks(page, { signal }), 'networks');
    return { kind: 'networks', networks };
  } catch (error) {
    return { kind: 'failed', why: `${describeError(error)}${isFinal(error) ? '' : '. Retrying'}` };
  }
}

/** Page header with links to the home page, the lessons and the current network. */
function Header({ api, place: { network, node } }: { readonly api: Api; readonly place: Route }) {
  const lesson = network === undefined ? undefined : lessonOf(network)?.lesson;
  return (
    <header>
      <a href="#/">Peerster</a>
      {api.hasNetworks && <LessonList api={api} shown={lesson} />}
      {network !== undefined && lesson === undefined && (
        <a class="place" href={linkTo(network)}>
          {network}
        </a>
      )}
      {network !== undefined && node === undefined && (
        <button
          type="button"
          aria-pressed={areToolsOpen.value}
          onClick={() => (areToolsOpen.value = !areToolsOpen.value)}
        >
          Tools
        </button>
      )}
    </header>
  );
}
