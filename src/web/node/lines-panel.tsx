import { useSignal } from '@preact/signals';
import type { NodeName } from '../api/api.js';
import { Failure, isFound, SearchField } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import type { NodeSession } from './node-session.js';

/** Maximum number of output lines to display. */
const MOST_LINES = 500;
/** Polling interval for the output, in milliseconds. */
const PERIOD = 1_000;

/** Panel that displays a node's most recent output lines, as retained by its network. */
export function LinesPanel({
  session: { api },
  name: { network, node },
}: {
  readonly session: NodeSession;
  readonly name: NodeName;
}) {
  const { answer, error } = usePoll(
    (signal) => api.networks.listOutputLines({ network, node, limit: MOST_LINES }, { signal }),
    PERIOD,
    node,
  );
  const words = useSignal('');
  const found = answer.value?.lines.filter((line) => isFound(line, words.value)).toReversed();
  return (
    <>
      <SearchField label="Filter output lines" text={words} />
      <Failure of={{ error }} />
      <ol class="lines" aria-label="Output lines, newest first">
        {found?.map((line, place) => (
          <li key={place}>{line}</li>
        ))}
      </ol>
    </>
  );
}
