import { useSignal } from '@preact/signals';
import { Terminal } from 'lucide-preact';
import type { NodeRef } from '../api/api.js';
import { Card, EmptyState, ErrorState, LoadingState } from '../ui/components.js';
import { matchesFilter, SearchField } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { asSentence } from '../ui/text.js';
import type { NodeSession } from './node-session.js';

/** Maximum number of output lines to display. */
const MAX_DISPLAYED_LINES = 500;
/** Polling interval for the output, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;

/** Panel that displays a node's most recent output lines, as retained by its network. */
export function OutputPanel({
  session: { api },
  name: { network, node },
}: {
  readonly session: NodeSession;
  readonly name: NodeRef;
}) {
  const { response, error } = usePoll(
    (signal) => api.networks.listOutputLines({ network, node, limit: MAX_DISPLAYED_LINES }, { signal }),
    POLL_INTERVAL_MS,
    node,
  );
  const query = useSignal('');
  const found = response.value?.lines.filter((line) => matchesFilter(line, query.value)).toReversed();
  return (
    <Card
      title="Output, newest first"
      icon={Terminal}
      actions={<SearchField label="Filter output lines" text={query} />}
    >
      {error.value !== '' && <ErrorState title="No output is available">{asSentence(error.value)}</ErrorState>}
      {found === undefined && error.value === '' && <LoadingState />}
      {found?.length === 0 && (
        <EmptyState icon={Terminal} title={query.value === '' ? 'No output yet' : 'No line matches'} />
      )}
      {found !== undefined && found.length > 0 && (
        // The list must be focusable so that keyboard users can scroll it.
        // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex
        <ol class="lines" tabIndex={0} aria-label="Output lines">
          {found.map((line, index) => (
            <li key={index}>{line}</li>
          ))}
        </ol>
      )}
    </Card>
  );
}
