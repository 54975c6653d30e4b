// The timeline below the graph. The playback controls change only the displayed time, whereas the virtual time controls
// change the clock of the emulated network itself.

import { useSignal } from '@preact/signals';
import { Flag, Keyboard, Pause, Play, Radio, SkipBack, SkipForward } from 'lucide-preact';
import { useContext, useEffect, useRef } from 'preact/hooks';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { NetworkEngine } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { AreCommandsLocked, CommandButton, CommandError, IconButton, Table, useCommand } from '../ui/controls.js';
import { isKeyHandledByTarget, useSampled } from '../ui/hooks.js';
import { formatTime } from '../ui/text.js';
import { adjacentEventTimes } from './event-list.js';
import { type Playback, REPLAY_RATES } from './model/playback.js';
import { type NetworkSession } from './session.js';
import { TimelineMarks } from './timeline-marks.js';

/** Timeline with a position slider, playback controls and keyboard shortcuts. */
export function Timeline({ session }: { readonly session: NetworkSession }) {
  const { playback, info, hasEnded, canChange, now } = session.model;
  const isPlaying = playback.isPlaying.value && now < playback.limit;
  useShortcuts(session);
  return (
    <div class="timeline">
      <div class="segmented">
        <IconButton
          label="Go to the previous event"
          icon={SkipBack}
          onClick={() => seekToAdjacentEvent(session, 'before')}
        />
        <IconButton
          label={isPlaying ? 'Pause playback' : 'Play'}
          icon={isPlaying ? Pause : Play}
          onClick={() => playback.toggle()}
        />
        <IconButton
          label="Go to the next event"
          icon={SkipForward}
          onClick={() => seekToAdjacentEvent(session, 'after')}
        />
      </div>
      <Track session={session} />
      <PlaybackTime playback={playback} />
      <button type="button" aria-pressed={playback.isLive.value} onClick={() => playback.goLive()}>
        {hasEnded ? <Flag /> : <Radio />}
        {hasEnded ? 'End' : 'Live'}
      </button>
      <div class="timeline-options">
        {!canChange && <PlaybackSpeed playback={playback} />}
        {canChange && info.value?.engine === NetworkEngine.EMULATED && <VirtualTimeControls session={session} />}
        <ShortcutHelp />
      </div>
    </div>
  );
}

/** Sets the speed at which the past is played. It has no effect on the network. */
function PlaybackSpeed({ playback }: { readonly playback: Playback }) {
  return (
    <label>
      Playback speed{' '}
      <select
        value={playback.rate.value}
        onChange={({ currentTarget }) => playback.setRate(Number(currentTarget.value))}
      >
        {[...new Set([...REPLAY_RATES, playback.rate.value])]
          .toSorted((a, b) => a - b)
          .map((rate) => (
            <option key={rate} value={rate}>{`${rate}×`}</option>
          ))}
      </select>
    </label>
  );
}

/** Keyboard shortcuts, as pairs of the keys and their effect. */
const SHORTCUT_HELP = [
  [['Space'], 'Pause or resume playback'],
  [['←', '→'], 'Step backward or forward'],
  [['Shift+←', 'Shift+→'], 'Go to the previous or next event'],
  [['Home', 'End'], 'Go to the start or to the live view'],
  [['←', '↑', '↓', '→'], 'Pan, if the graph has focus'],
  [['+', '-', '0'], 'Zoom in, out or to fit, if the graph has focus'],
] as const;

function ShortcutHelp() {
  return (
    <>
      <button type="button" class="ghost shortcuts-button" popovertarget="shortcuts">
        <Keyboard />
        Shortcuts
      </button>
      <div id="shortcuts" class="card" popover="auto">
        <Table caption="Keyboard shortcuts" columns={['Keys', 'Action']}>
          {SHORTCUT_HELP.map(([keys, action]) => (
            <tr key={action}>
              <td>
                {keys.map((key) => (
                  <kbd key={key}>{key}</kbd>
                ))}
              </td>
              <td>{action}</td>
            </tr>
          ))}
        </Table>
      </div>
    </>
  );
}

/**
 * Displays the playback time. This is a separate component so that its frequent updates do not re-render the buttons.
 */
function PlaybackTime({ playback }: { readonly playback: Playback }) {
  return <span class="displayed-time">{formatTime(useSampled(playback.displayedTime, 50))}</span>;
}

/** Interval at which the time is updated for screen readers during playback, in milliseconds. */
const ANNOUNCE_INTERVAL_MS = 5_000;

interface Span {
  readonly begin: number;
  readonly end: number;
}

/** Slider that displays and changes the playback position, from the earliest known time to the present. */
function Track({ session }: { readonly session: NetworkSession }) {
  const { playback, startTime } = session.model;
  /** The slider's range, frozen during a drag so that the scale does not shift under the pointer. */
  const frozenSpan = useSignal<Span | undefined>(undefined);
  const shown = useSampled(playback.displayedTime, 50);
  const spoken = useSampled(playback.displayedTime, ANNOUNCE_INTERVAL_MS);
  void session.model.version.value;
  const span = frozenSpan.value ?? { begin: startTime, end: Math.max(playback.endTime, startTime + 1) };
  const [track, width] = [useRef<HTMLDivElement>(null), useSignal(0)];
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => (width.value = entry?.contentRect.width ?? 0));
    observer.observe(track.current as HTMLDivElement);
    return () => observer.disconnect();
  }, [track, width]);
  const release = (): void => void (frozenSpan.value = undefined);
  return (
    <div class="track" ref={track}>
      <input
        type="range"
        aria-label="Playback position"
        aria-valuetext={formatTime(playback.isPlaying.value ? spoken : shown)}
        min={span.begin}
        max={span.end}
        step="any"
        value={playback.isLive.value ? span.end : shown}
        onPointerDown={() => (frozenSpan.value = span)}
        onPointerUp={release}
        onPointerCancel={release}
        onInput={({ currentTarget: { valueAsNumber } }) =>
          valueAsNumber >= span.end ? playback.goLive() : playback.seek(valueAsNumber)
        }
      />
      {width.value > 0 && <TimelineMarks model={session.model} {...span} width={width.value} />}
    </div>
  );
}

/** Amount of playback time to skip for each press of an arrow key, in milliseconds of real time. */
const SEEK_STEP_MS = 100;

/** A keyboard shortcut for playback. */
interface Shortcut {
  /** The `KeyboardEvent.key` value, prefixed with `Shift+` if the shortcut requires Shift. */
  readonly key: string;
  readonly run: (session: NetworkSession) => void;
}

const SHORTCUTS: readonly Shortcut[] = [
  { key: ' ', run: ({ model }) => model.playback.toggle() },
  { key: 'ArrowLeft', run: (session) => seekBy(session, -SEEK_STEP_MS) },
  { key: 'ArrowRight', run: (session) => seekBy(session, SEEK_STEP_MS) },
  { key: 'Shift+ArrowLeft', run: (session) => seekToAdjacentEvent(session, 'before') },
  { key: 'Shift+ArrowRight', run: (session) => seekToAdjacentEvent(session, 'after') },
  { key: 'Home', run: ({ model }) => model.playback.seek(model.startTime) },
  { key: 'End', run: ({ model }) => model.playback.goLive() },
];

/** Installs the global playback shortcuts. Keys that the focused element handles itself are ignored. */
function useShortcuts(session: NetworkSession): void {
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const name = `${event.shiftKey ? 'Shift+' : ''}${event.key}`;
      const found = SHORTCUTS.find(({ key }) => key === name);
      if (
        found === undefined ||
        event.defaultPrevented ||
        event.ctrlKey ||
        event.altKey ||
        event.metaKey ||
        isKeyHandledByTarget(event)
      )
        return;
      event.preventDefault();
      found.run(session);
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [session]);
}

/** Seeks to the previous or next event relative to the displayed time. */
function seekToAdjacentEvent({ model }: NetworkSession, side: 'before' | 'after'): void {
  model.playback.seek(adjacentEventTimes(model, model.playback.displayedTime.value)[side]);
}

function seekBy({ model: { playback } }: NetworkSession, by: number): void {
  playback.seek(playback.displayedTime.value + by * playback.rate.value);
}

/** Selectable network speeds, as multiples of real time. */
const SPEEDS = [0, 0.01, 0.1, 1, 10, 100];
/** Step sizes in milliseconds, with their button labels. */
const STEPS = [
  [10, '10 ms'],
  [100, '100 ms'],
  [1_000, '1 s'],
] as const;

/** Controls that set the speed of an emulated network or advance its clock by a fixed step. */
function VirtualTimeControls({ session }: { readonly session: NetworkSession }) {
  const command = useCommand();
  const speed = session.model.info.value?.speed ?? 0;
  return (
    <fieldset class="buttons virtual-time" aria-label="Virtual time" disabled={useContext(AreCommandsLocked)}>
      <label>
        Speed{' '}
        <select
          value={speed}
          onChange={({ currentTarget }) => void command.run(() => setSpeed(session, Number(currentTarget.value)))}
        >
          {[...new Set([...SPEEDS, speed])]
            .toSorted((a, b) => a - b)
            .map((choice) => (
              <option key={choice} value={choice}>
                {choice === 0 ? 'Paused' : `${choice}×`}
              </option>
            ))}
        </select>
      </label>
      <CommandError of={command} />
      <div class="segmented">
        {STEPS.map(([ms, label]) => (
          <CommandButton
            key={ms}
            isRepeatable
            title={`Advance by ${label}, then pause`}
            onCommand={() => advanceVirtualTime(session, ms)}
          >
            +{label}
          </CommandButton>
        ))}
      </div>
    </fieldset>
  );
}

/** Sets the speed of virtual time as a multiple of real time. A speed of 0 pauses the network. */
async function setSpeed({ api, name, model }: NetworkSession, speed: number): Promise<void> {
  await api.networks.setSpeed({ network: name, speed });
  const { info, playback } = model;
  if (info.value !== undefined) info.value = { ...info.value, speed };
  playback.onTime(playback.endTime, speed);
}

/** Pauses an emulated network, advances its clock by `ms` milliseconds and animates the step. */
async function advanceVirtualTime(session: NetworkSession, ms: number): Promise<void> {
  const { api, name, model } = session;
  if (model.info.value?.speed !== 0) await setSpeed(session, 0);
  const { time } = await api.networks.advance({ network: name, duration: toDuration(ms) });
  if (model.info.value !== undefined) model.setInfo({ ...model.info.value, time, speed: 0 });
}
