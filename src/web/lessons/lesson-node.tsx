// Leads from the page of a node back to its lesson if the lesson's temporary network no longer exists.

import { GraduationCap } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { type Api, isPermanentError } from '../api/api.js';
import { linkTo } from '../route.js';
import { EmptyState, LoadingState } from '../ui/components.js';
import { usePoll } from '../ui/hooks.js';

const POLL_INTERVAL_MS = 1_000;

interface LessonNodeProps {
  readonly api: Api;
  readonly network: string;
  readonly children: ComponentChildren;
}

/** Displays its children while the lesson's network exists. The children report all other failures. */
export function LessonNode({ api, network, children }: LessonNodeProps) {
  const checkIsGone = (signal: AbortSignal): Promise<boolean> =>
    api.networks.listNetworks({ network }, { signal }).then(() => false, isPermanentError);
  const isGone = usePoll(checkIsGone, POLL_INTERVAL_MS, network).response.value;
  if (isGone === undefined) return <LoadingState>Loading the lesson…</LoadingState>;
  if (!isGone) return children;
  return (
    <EmptyState
      icon={GraduationCap}
      title="This lesson is no longer running"
      actions={
        <a class="button primary" href={linkTo(network)}>
          Back to the lesson
        </a>
      }
    >
      Open the lesson to start its nodes again.
    </EmptyState>
  );
}
