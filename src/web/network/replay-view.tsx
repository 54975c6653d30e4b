// Components for sharing an emulated run as a link and for opening such a link. See replay.ts for the link format.

import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { useSignal } from '@preact/signals';
import { Link, Play } from 'lucide-preact';
import { useEffect } from 'preact/hooks';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { type Replay, ReplaySchema } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { type Api } from '../api/api.js';
import { linkToNetwork } from '../route.js';
import { ErrorState, LoadingState, Page, Stat } from '../ui/components.js';
import { CommandButton, CopyButton, useCommand } from '../ui/controls.js';
import { asSentence, formatTime } from '../ui/text.js';
import { decodeReplay, encodeReplay, runReplay } from './replay.js';
import { areSidePanelsOpen, type NetworkSession } from './session.js';

interface ReplayViewProps {
  readonly api: Api;
  /** The URL fragment that contains the encoded replay. */
  readonly fragment: string;
}

/**
 * Replays a shared run and then navigates to its network. On a server, the user must confirm first, because any website
 * can link to a replay. In the playground, the replay starts immediately.
 */
export function ReplayView({ api, fragment }: ReplayViewProps) {
  const reading = useCommand();
  const replay = useSignal<Replay | undefined>(undefined);
  const isConfirmed = useSignal(!api.hasSockets);
  useEffect(
    () => void reading.run(async () => (replay.value = fromBinary(ReplaySchema, await decodeReplay(fragment)))),
    [fragment, reading, replay],
  );
  if (reading.error.value !== '')
    return <ErrorState title="Cannot open the replay">{asSentence(reading.error.value)}</ErrorState>;
  if (replay.value === undefined) return <LoadingState>Reading the link…</LoadingState>;
  return (
    <Page title="Replay a run" description="This link contains a recorded run, which the emulator repeats exactly.">
      <div class="card replay-card">
        {isConfirmed.value ? (
          <ReplayProgress api={api} fragment={fragment} replay={replay.value} />
        ) : (
          <ReplayConfirmation replay={replay.value} onConfirm={() => (isConfirmed.value = true)} />
        )}
      </div>
    </Page>
  );
}

function ReplayConfirmation({ replay, onConfirm }: { readonly replay: Replay; readonly onConfirm: () => void }) {
  return (
    <>
      <dl class="stats">
        <Stat label="Duration">{formatTime(fromDuration(replay.endTime))}</Stat>
        <Stat label="Commands">{replay.actions.filter(({ action }) => action.case !== 'settle').length}</Stat>
      </dl>
      <p class="quiet">The replay creates an emulated network on {location.host}.</p>
      <button type="button" class="primary" onClick={onConfirm}>
        <Play />
        Start replay
      </button>
    </>
  );
}

function ReplayProgress({ api, fragment, replay }: ReplayViewProps & { readonly replay: Replay }) {
  const command = useCommand();
  const progress = useSignal(0);
  useEffect(() => {
    const stop = new AbortController();
    void command.run(async () => {
      const network = await runReplay(api, replay, stop.signal, (done) => (progress.value = done));
      if (stop.signal.aborted || location.hash !== fragment) return;
      areSidePanelsOpen.value = true;
      // Replace the entry, so that Back does not start the replay again.
      location.replace(linkToNetwork(network));
      history.replaceState({ replay: fragment }, '');
    });
    return () => stop.abort();
  }, [api, fragment, replay, command, progress]);
  if (command.error.value !== '')
    return <ErrorState title="Cannot replay the run">{asSentence(command.error.value)}</ErrorState>;
  return (
    <>
      <p>Replaying the run…</p>
      <progress aria-label="Replay progress" value={progress.value} />
    </>
  );
}

/**
 * Returns to the replay link from which the current page was opened, if any. The playground calls this after a reload,
 * which has discarded its networks.
 */
export function reopenReplay(): void {
  const { replay } = (history.state ?? {}) as { replay?: string };
  if (replay !== undefined) history.replaceState(null, '', replay);
}

interface ReplayLink {
  readonly address: string;
  readonly replay: Replay;
  readonly omitted: readonly string[];
}

/** Panel section that creates a link for replaying an emulated run up to the current time. */
export function ShareRun({ session: { api, name: network } }: { readonly session: NetworkSession }) {
  const link = useSignal<ReplayLink | undefined>(undefined);
  const createLink = async (): Promise<void> => {
    const { replay, omitted } = await api.networks.getReplay({ network });
    if (replay === undefined) return;
    const address = new URL(await encodeReplay(toBinary(ReplaySchema, replay)), location.href).href;
    link.value = { address, replay, omitted };
  };
  return (
    <div>
      <h3>Share this run</h3>
      <p class="quiet">
        Create a link that replays this run up to the current time in any Peerster web UI. All the data is stored in the
        URL fragment. A link cannot replay external programs or custom strategies.
      </p>
      <CommandButton onCommand={createLink}>
        <Link />
        Create link
      </CommandButton>
      {link.value !== undefined && <LinkDetails link={link.value} />}
    </div>
  );
}

function LinkDetails({ link: { address, replay, omitted } }: { readonly link: ReplayLink }) {
  return (
    <>
      <p class="share-link">
        <input
          readOnly
          aria-label="Link to this run"
          value={address}
          onFocus={({ currentTarget }) => currentTarget.select()}
        />
        <CopyButton text={address} what="the link" />
      </p>
      {replay.digest !== '' && (
        <p>
          Digest at {formatTime(fromDuration(replay.endTime))}: <code>{replay.digest}</code>
        </p>
      )}
      {omitted.length > 0 && (
        <>
          <p>The replay will differ from this run because the link omits these calls to individual nodes:</p>
          <ul>
            {omitted.map((command) => (
              <li key={command}>{command}</li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}
