// The explanation that opens below a message that some running nodes are missing.

import { useEffect, useRef } from 'preact/hooks';
import { splitOrigin } from '../../text/origin.js';
import { Callout } from '../ui/components.js';
import { CommandError } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { formatTime } from '../ui/text.js';
import type { TrackedRumor } from './model/rumors.js';
import type { NetworkSession } from './session.js';

/** Interval between Explain calls while the explanation is open, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;
/** Matches the output of `formatFaults` in the server's explanations. */
const FAULT_IDS = / \(faults? [^)]*\)/g;

/** Displays the session's diagnosis. The server's details are added only in the present, which is all that they cover. */
export function Explanation({ session }: { readonly session: NetworkSession }) {
  const { model, diagnosis, displayedRumor: rumor } = session;
  const [node] = model.nodes.namesOf(model.nodes.sortByName([...(diagnosis?.nodes ?? [])]));
  const container = useRef<HTMLDivElement>(null);
  useEffect(() => container.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <div class="explanation" ref={container}>
      <Callout role="status">
        <p>
          {!model.isLive && `At ${formatTime(model.now)}: `}
          {diagnosis?.text}
        </p>
        {model.isLive && !model.isPastLimit && rumor !== undefined && node !== undefined && (
          <ServerDetails key={`${rumor.key} ${node}`} session={session} rumor={rumor} node={node} />
        )}
      </Callout>
    </div>
  );
}

interface ServerDetailsProps {
  readonly session: NetworkSession;
  readonly rumor: TrackedRumor;
  /** Name of a node that is missing the rumor. */
  readonly node: string;
}

/** Displays the server's explanation for one node. The page shows no fault IDs elsewhere, so it leaves them out here. */
function ServerDetails({ session: { api, name: network }, rumor: { origin, id }, node }: ServerDetailsProps) {
  const { response, error } = usePoll(
    (signal) => api.networks.explain({ network, rumor: { ...splitOrigin(origin), id, node } }, { signal }),
    POLL_INTERVAL_MS,
    network,
  );
  return (
    <>
      <CommandError of={{ error }} />
      {response.value?.converged === false && (
        <p class="text quiet">{response.value.description.replaceAll(FAULT_IDS, '')}</p>
      )}
    </>
  );
}
