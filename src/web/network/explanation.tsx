// The explanation that opens below a message that some running nodes are missing.

import { useEffect, useRef } from 'preact/hooks';
import { Callout } from '../ui/components.js';
import { CommandError } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { formatTime } from '../ui/text.js';
import type { NetworkSession } from './session.js';

/** Interval between Explain calls while the explanation is open, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;

/** Displays the session's diagnosis. The server's details are added only in the present, which is all that they cover. */
export function Explanation({ session }: { readonly session: NetworkSession }) {
  const { model, diagnosis } = session;
  const container = useRef<HTMLDivElement>(null);
  useEffect(() => container.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <div class="explanation" ref={container}>
      <Callout role="status">
        <p>
          {!model.isLive && `At ${formatTime(model.now)}: `}
          {diagnosis?.text}
        </p>
        {model.isLive && !model.isPastLimit && <ServerDetails session={session} />}
      </Callout>
    </div>
  );
}

function ServerDetails({ session: { api, name: network } }: { readonly session: NetworkSession }) {
  const { response, error } = usePoll(
    (signal) => api.networks.explain({ network }, { signal }),
    POLL_INTERVAL_MS,
    network,
  );
  return (
    <>
      <CommandError of={{ error }} />
      {response.value?.converged === false && <p class="text quiet">{response.value.description}</p>}
    </>
  );
}
