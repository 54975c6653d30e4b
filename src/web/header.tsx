// The page header: the logo, the main destinations and, within a network, the breadcrumbs.

import { BookOpen, ChevronRight, CodeXml, GraduationCap, PanelRight, Waypoints } from 'lucide-preact';
import type { Api } from './api/api.js';
import { RestartLessonButton } from './lessons/lesson-card.js';
import { parseLessonName } from './lessons/lessons.js';
import { REPLAY_FRAGMENT } from './network/replay.js';
import { areSidePanelsOpen } from './network/session.js';
import { LESSON_LIST_FRAGMENT, linkTo, NETWORK_LIST_FRAGMENT, type PageRoute, STRATEGY_FRAGMENT } from './route.js';

/** The value of PEERSTER_DOCS_URL at build time, or an empty string if it was not set. */
declare const DOCS_URL: string;

interface HeaderProps {
  readonly api: Api;
  readonly currentRoute: PageRoute;
  /** URL of the page that displays the networks and lessons. Defaults to the current page. */
  readonly home?: string;
}

/** Page header. A standalone node has no destinations other than the documentation. */
export function Header({ api, currentRoute, home = '' }: HeaderProps) {
  const current = findDestination(currentRoute);
  const destinations = [
    { id: 'network', label: 'Network', Icon: Waypoints, href: home + NETWORK_LIST_FRAGMENT },
    { id: 'lessons', label: 'Lessons', Icon: GraduationCap, href: home + LESSON_LIST_FRAGMENT },
    { id: 'strategy', label: 'Strategy editor', Icon: CodeXml, href: api.strategyEditorUrl },
  ];
  const { network, node } = currentRoute;
  const lesson = parseLessonName(network ?? '')?.lesson;
  return (
    <header class="app-header">
      <div class="app-bar">
        <a class="brand" href={`${home}#/`} aria-label="Peerster">
          <Logo />
          <span>Peerster</span>
        </a>
        {api.hasNetworks && (
          <nav class="tabs" aria-label="Main">
            {destinations.map(({ id, label, Icon, href }) => (
              <a key={id} href={href} aria-current={id === current ? 'page' : undefined}>
                <Icon />
                {label}
              </a>
            ))}
          </nav>
        )}
        {DOCS_URL !== '' && (
          <a class="button ghost" href={DOCS_URL} target="_blank" rel="noreferrer">
            <BookOpen />
            Docs
          </a>
        )}
      </div>
      {network !== undefined && (
        <div class="location-bar">
          <Breadcrumbs network={network} node={node} />
          {lesson !== undefined && node === undefined && <RestartLessonButton lesson={lesson} />}
          {node === undefined && (
            <button
              type="button"
              class="small"
              aria-pressed={areSidePanelsOpen.value}
              onClick={() => (areSidePanelsOpen.value = !areSidePanelsOpen.value)}
            >
              <PanelRight />
              Tools
            </button>
          )}
        </div>
      )}
    </header>
  );
}

/** Returns the ID of the destination that a route belongs to, or undefined if it belongs to none. */
function findDestination({ network, page }: PageRoute): string | undefined {
  if (network !== undefined) return parseLessonName(network) === undefined ? 'network' : 'lessons';
  const fragment = `#${page}`;
  if (fragment === LESSON_LIST_FRAGMENT) return 'lessons';
  if (fragment.startsWith(STRATEGY_FRAGMENT)) return 'strategy';
  const isNetwork = page === undefined || fragment === NETWORK_LIST_FRAGMENT || fragment.startsWith(REPLAY_FRAGMENT);
  return isNetwork ? 'network' : undefined;
}

function Breadcrumbs({ network, node }: { readonly network: string; readonly node: string | undefined }) {
  const lesson = parseLessonName(network)?.lesson;
  const name = lesson?.title ?? network;
  return (
    <nav class="breadcrumbs" aria-label="Breadcrumb">
      {lesson === undefined ? (
        <a href={NETWORK_LIST_FRAGMENT}>All networks</a>
      ) : (
        <a href={LESSON_LIST_FRAGMENT}>All lessons</a>
      )}
      {node !== undefined && (
        <>
          <ChevronRight />
          <a href={linkTo(network)}>
            <bdi>{name}</bdi>
          </a>
        </>
      )}
      <ChevronRight />
      <bdi aria-current="page">{node ?? name}</bdi>
    </nav>
  );
}

/** The logo of docs/public/logo.svg in the theme's colors, with thicker lines for its small size. */
function Logo() {
  return (
    <svg viewBox="0 0 120 120" aria-hidden="true">
      <path d="M58 16 102 38 98 88 58 106 22 84 16 38z" fill="none" stroke="var(--link)" stroke-width="4" />
      <path d="M58 60V16M58 60 22 84M58 60 98 88" stroke="var(--reached)" stroke-width="7" />
      <g stroke-linecap="round">
        <path d="M102 38h0M16 38h0M58 106h0" stroke="var(--link)" stroke-width="17" />
        <path d="M58 16h0M22 84h0M98 88h0" stroke="var(--reached)" stroke-width="25" />
        <path d="M58 60h0" stroke="#e0731d" stroke-width="32" />
      </g>
    </svg>
  );
}
