// The root component of the web UI. It selects a view from the URL fragment and the kind of backend.

import { type ReadonlySignal, signal, useSignal } from '@preact/signals';
import { Compass } from 'lucide-preact';
import { useCallback, useEffect, useLayoutEffect, useMemo } from 'preact/hooks';
import { readAll } from '../../clients/typescript/src/values.js';
import type { Network } from '../gen/web/peerster/v1alpha/network_pb.js';
import { type Api, describeError, isConnectionError, isPermanentError } from './api/api.js';
import { Header } from './header.js';
import { isLockedByLesson } from './lessons/attempts.js';
import { INTRO_LESSON } from './lessons/introduction.js';
import { LessonList } from './lessons/lesson-list.js';
import { LessonNode } from './lessons/lesson-node.js';
import { lessonNetworkName, openLesson, parseLessonName, randomSeed } from './lessons/lessons.js';
import { NetworkList } from './network/network-list.js';
import { REPLAY_FRAGMENT } from './network/replay.js';
import { ReplayView } from './network/replay-view.js';
import { NetworkView } from './network-view.js';
import { NodeView } from './node/node-view.js';
import {
  LESSON_LIST_FRAGMENT,
  linkTo,
  linkToNetwork,
  NETWORK_LIST_FRAGMENT,
  type PageRoute,
  redirect,
  route,
} from './route.js';
import { SameNetwork } from './same-network.js';
import { wait } from './ui/browser.js';
import { EmptyState, ErrorState, LoadingState } from './ui/components.js';
import { useCommand } from './ui/controls.js';
import { useTitle } from './ui/hooks.js';
import { asSentence } from './ui/text.js';

/** Root component. Displays a node, a network, a lesson, a replay, or the list of networks or lessons. */
export function App({ api }: { readonly api: Api }) {
  const server = useServer(api).value;
  const currentRoute = server.kind === 'node' ? { network: undefined, node: undefined, page: undefined } : route.value;
  const isHome = currentRoute.network === undefined && currentRoute.page === undefined;
  const home = isHome && server.kind === 'networks' ? findHomeRedirect(server.networks) : undefined;
  // Redirect to the network's own URL, so that the view stays open if more networks are created.
  useLayoutEffect(() => {
    if (home !== undefined) redirect(home);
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
  return second === undefined ? linkToNetwork(first) : undefined;
}

function Content({
  api,
  server,
  currentRoute: { network, instance, node, page },
}: {
  readonly api: Api;
  readonly server: ServerState;
  readonly currentRoute: PageRoute;
}) {
  if (server.kind === 'node') return <NodeView api={api} name={undefined} />;
  if (network !== undefined && node !== undefined) {
    const view = <NodeView api={api} name={{ network, node }} isLocked={() => isLockedByLesson(network)} />;
    if (parseLessonName(network) !== undefined)
      return (
        <LessonNode api={api} network={network}>
          {view}
        </LessonNode>
      );
    return instance === undefined ? (
      view
    ) : (
      <SameNetwork api={api} name={network} instance={instance}>
        {view}
      </SameNetwork>
    );
  }
  if (network !== undefined)
    return parseLessonName(network) === undefined ? (
      <SameNetwork api={api} name={network} instance={instance}>
        <NetworkView api={api} name={network} />
      </SameNetwork>
    ) : (
      <LessonView api={api} name={network} />
    );
  const fragment = page === undefined ? NETWORK_LIST_FRAGMENT : `#${page}`;
  if (fragment === LESSON_LIST_FRAGMENT) return <LessonList api={api} />;
  const isReplay = fragment.startsWith(REPLAY_FRAGMENT);
  if (!isReplay && fragment !== NETWORK_LIST_FRAGMENT) return <NotFound />;
  if (server.kind === 'failed')
    return <ErrorState title="Cannot load the networks">{asSentence(server.reason)}</ErrorState>;
  if (server.kind !== 'networks') return <LoadingState>Connecting…</LoadingState>;
  if (isReplay) return <ReplayView api={api} fragment={fragment} />;
  return <NetworkList api={api} networks={server.networks} failure={server.failure} />;
}

function NotFound() {
  useTitle('Page not found');
  return (
    <EmptyState
      icon={Compass}
      title="Page not found"
      actions={
        <a class="button primary" href="#/">
          Go to the start page
        </a>
      }
    >
      There is no page at this address. If you followed a link, check that it is complete.
    </EmptyState>
  );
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
  const start = useCallback(async () => (isOpen.value = await open()), [isOpen, open]);
  useLayoutEffect(() => {
    const created = lessonNetworkName(lesson, seed ?? randomSeed());
    if (created !== name) redirect(linkTo(created));
    else void start();
  }, [lesson, name, seed, start]);
  if (isOpen.value) return <NetworkView api={api} name={name} lesson={lesson} onEnded={() => void open()} />;
  if (command.error.value === '') return <LoadingState>Starting the lesson…</LoadingState>;
  return (
    <ErrorState
      title="Cannot start the lesson"
      actions={
        <button type="button" onClick={() => void start()}>
          Try again
        </button>
      }
    >
      {asSentence(command.error.value)}
    </ErrorState>
  );
}

/** Polling interval while no network is open or the server is unreachable, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;
/** Timeout after which an unanswered poll marks the list of networks as out of date, in milliseconds. */
const POLL_TIMEOUT_MS = 10_000;

/** The connection state of the backend and, once connected, whether it is a standalone node or a network server. */
type ServerState =
  | { readonly kind: 'connecting' | 'node' }
  | { readonly kind: 'networks'; readonly networks: readonly Network[]; readonly failure?: string }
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
        const previous = server.value;
        server.value =
          found.kind === 'failed' && previous.kind === 'networks' ? { ...previous, failure: found.reason } : found;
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
    const networks = await readAll(
      (page) => api.networks.listNetworks(page, { signal, timeoutMs: POLL_TIMEOUT_MS }),
      'networks',
    );
    return { kind: 'networks', networks };
  } catch (error) {
    return { kind: 'failed', reason: `${describeError(error)}${isPermanentError(error) ? '' : '. Retrying'}` };
  }
}
