// The text above the graph: the state of the network at the displayed time, and the result of a run that has ended.

import { Flag, History, Hourglass, Info, MousePointerClick, Pause, X, Zap } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import {
  type GetReportResponse,
  type Network,
  Outcome,
  type RunResult,
} from '../../gen/web/peerster/v1alpha/network_pb.js';
import { formatCount } from '../../text/format.js';
import { Badge, Callout } from '../ui/components.js';
import { CommandError, IconButton } from '../ui/controls.js';
import { usePoll } from '../ui/hooks.js';
import { formatTime } from '../ui/text.js';
import { describeTopology } from './caption-text.js';
import { areSidePanelsOpen, type NetworkSession } from './session.js';

interface SessionProps {
  readonly session: NetworkSession;
}

/** Describes the faults and stopped nodes at the displayed time, or gives a usage hint if there are none. */
export function Caption({ session }: SessionProps) {
  const { model, watcher } = session;
  const topology = model.displayedTopology;
  const { revision } = model.changes;
  const sentences = useMemo(() => describeTopology(model.nodes, topology), [model, topology, revision]);
  const present = topology.states.filter((state) => state !== 'removed').length;
  const up = topology.states.filter((state) => state === 'up').length;
  const isHint = sentences.length === 0 && model.canChange;
  const text = isHint ? describeUsage(session) : sentences.join(' ') || 'All nodes are up, and no faults are active.';
  return (
    <section class="caption toolbar" aria-label="Network status">
      {isHint ? <MousePointerClick /> : <Info />}
      <p role="status">
        {model.now < model.knownSince &&
          `The events before ${formatTime(model.knownSince)} are no longer available, so the ${model.radioRange === undefined ? 'nodes' : 'positions'}, links and faults are those of that time. `}
        {text}
      </p>
      <div class="buttons">
        {watcher.isBehind.value && (
          <Badge tone="warn" icon={Hourglass}>
            Catching up on events
          </Badge>
        )}
        <ClockBadge session={session} />
        {topology.faults.size > 0 && (
          <Badge tone="bad" icon={Zap}>
            {formatCount(topology.faults.size, 'fault')}
          </Badge>
        )}
        {present > 0 && (
          <Badge tone={up === present ? 'good' : 'warn'}>
            {up}/{present} up
          </Badge>
        )}
      </div>
    </section>
  );
}

function describeUsage({ model }: NetworkSession): string {
  const drag = model.hasMovableNodes ? ' Drag a node to move it.' : '';
  return areSidePanelsOpen.value
    ? `Select a link to cut or heal it. Select a node to crash, pause or inspect it.${drag}`
    : `Click a node to start a rumor, or click a link to cut or heal it.${drag}`;
}

/** Marks a displayed time that does not follow a running network. */
export function ClockBadge({ session: { model } }: SessionProps) {
  if (!model.isLive) return <Badge icon={History}>Past</Badge>;
  if (model.hasEnded) return <Badge icon={Flag}>Ended</Badge>;
  return model.info.value?.speed === 0 ? <Badge icon={Pause}>Clock stopped</Badge> : null;
}

/** Names the inputs that determine the run, and counts the nodes whose place in the graph is not a position. */
export function RunFacts({ session: { model } }: SessionProps) {
  const info = model.info.value;
  if (info === undefined) return null;
  const facts = [describeShape(info), info.strategy && `Strategy: ${info.strategy}`, `Random seed: ${info.seed}`];
  if (info.warmUpEndTime !== undefined)
    facts.push(`Warm-up: the file's times count from ${formatTime(fromDuration(info.warmUpEndTime))}`);
  const unplaced = model.unplacedNodes.length;
  if (unplaced > 0) facts.push(`Bottom rows: ${formatCount(unplaced, 'node')} without a position`);
  return <p class="run-facts quiet">{facts.filter(Boolean).join(' · ')}</p>;
}

function describeShape({ topology, join, mobilityRange, radioRange = mobilityRange }: Network): string {
  if (radioRange !== undefined) return `Radio range: ${radioRange}`;
  return `Topology: ${join.length > 0 ? 'self-organizing' : topology || 'custom'}`;
}

/** Displays the error or the notes that the server returned for the last request, until the user dismisses them. */
export function Notice({ session: { statusText } }: SessionProps) {
  if (statusText.value === '') return null;
  return (
    <Callout tone="warn" role="status">
      <span class="notice">
        {statusText.value}
        <IconButton label="Dismiss" icon={X} class="ghost small" onClick={() => (statusText.value = '')} />
      </span>
    </Callout>
  );
}

/** Interval between requests for the final report, which repeat so that a lost response does not hide the verdict. */
const VERDICT_POLL_INTERVAL_MS = 5_000;

/** Displays the outcome of a run that has ended, and opens the explanation of a message that it did not deliver. */
export function Verdict({ session }: SessionProps) {
  const { api, name: network, model } = session;
  const request = async (signal: AbortSignal): Promise<GetReportResponse> =>
    response.value ?? api.networks.getReport({ network }, { signal });
  const { response, error } = usePoll(request, VERDICT_POLL_INTERVAL_MS, network);
  const isAtEnd = model.now >= model.playback.limit;
  useEffect(() => {
    if (!isAtEnd || session.selection.rumor.value !== undefined) return;
    const incomplete = model.rumors.newest.find((rumor) => model.isMissing(rumor));
    if (incomplete !== undefined) session.explain(incomplete.key);
  }, [session, model, isAtEnd]);
  const info = model.info.value as Network;
  const end = describeEnd(info, model.playback.limit, response.value?.digest);
  return (
    <ResultCallout result={response.value?.result} end={end} isReplay={info.recording !== undefined}>
      <CommandError of={{ error }} />
    </ResultCallout>
  );
}

/** Displays the outcome of a network file that has no end, once the displayed time has reached the server's verdict. */
export function InterimVerdict({ session: { model } }: SessionProps) {
  const verdict = model.info.value?.verdict;
  const at = fromDuration(verdict?.time);
  if (verdict === undefined || (!model.isLive && model.now < at)) return null;
  const end = `The run was complete at ${formatTime(at)}, and the network keeps running.`;
  return <ResultCallout result={verdict.result} end={end} isReplay={false} />;
}

interface ResultCalloutProps {
  readonly result: RunResult | undefined;
  /** A sentence about the time to which the result applies. */
  readonly end: string;
  readonly isReplay: boolean;
  readonly children?: ComponentChildren;
}

function ResultCallout({ result, end, isReplay, children }: ResultCalloutProps) {
  const { outcome, reasons: [reason, ...others] = [] } = result ?? {};
  if (reason === undefined)
    return (
      <Callout role="status">
        {end} {outcome === Outcome.PASS && 'No assertion failed.'}
        {children}
      </Callout>
    );
  const isFailure = outcome === Outcome.FAIL;
  return (
    <Callout tone={isFailure ? 'bad' : 'warn'} role="alert" title={isFailure ? 'FAIL:' : 'INVALID:'}>
      {/* The reasons of failed assertions have the form "expected: measured". A replay can fail in no other way. */}
      {isFailure && isReplay ? reason.replace(/^(.+?): (.+)/, '$2 (expected: $1)') : reason}.
      {others.length > 0 && ' The Report panel lists the other failures.'} {end}
    </Callout>
  );
}

/** @param digest The digest of this network, or undefined until it has been fetched. */
function describeEnd({ recording, warmUpEndTime }: Network, endTime: number, digest: string | undefined): string {
  if (recording === undefined) {
    const inFile = warmUpEndTime && `, which is ${formatTime(endTime - fromDuration(warmUpEndTime))} after the warm-up`;
    return `The run reached its end at ${formatTime(endTime)}${inFile ?? ''}.`;
  }
  const end = `This recording ends at ${formatTime(endTime)}.`;
  if (recording.digest === '' || digest === undefined) return end;
  return digest === recording.digest
    ? `${end} The replay matches the original run (digest ${digest.slice(0, 12)}…).`
    : `${end} The replay does not match the digest of the original run. The link may have been created by a different version of Peerster.`;
}

/** Takes the place of the commands while the page shows a time at which the network cannot be changed. */
export function ReadOnlyNote({ session }: SessionProps) {
  if (session.model.hasEnded) return <p class="quiet">The run has ended, so the network cannot be changed.</p>;
  return (
    <p class="quiet">
      <ReturnToPresent session={session} purpose="make changes" />
    </p>
  );
}

/** States that the page shows the past, and offers to leave it. */
export function ReturnToPresent({ session: { model }, purpose }: SessionProps & { readonly purpose: string }) {
  return (
    <>
      This is the past.{' '}
      <button type="button" class="plain" onClick={() => model.playback.goLive()}>
        Return to the present
      </button>{' '}
      to {purpose}.
    </>
  );
}
