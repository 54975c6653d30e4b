// The timeline below the graph. The playback controls change only the displayed time, whereas the virtual time controls
// change the clock of the emulated network itself.

import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { NetworkEngine } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { CommandButton, Failure, Icon, useCommand } from '../ui/controls.js';
import { isKeyTaken, useSampled } from '../ui/hooks.js';
import { formatTime } from '../ui/text.js';
import { happeningsAround } from './happenings.js';
import type { Playback } from './model/playback.js';
import { type NetworkSession } from './session.js';

/** Timeline with a position slider, playback controls and keyboard shortcuts. */
export function TimeLine({ session }: { readonly session: NetworkSession }) {
  const { playback, about } = session.model;
  useKeys(session);
  return (
    <div class="time-line">
      <Track session={session} />
      <div class="time-controls">
        <button type="button" aria-label="Go to the previous event" onClick={() => goToNeighbor(session, 'before')}>
          <Icon shape="back" />
        </button>
        <button
          type="button"
          aria-label={playback.isPlaying.value ? 'Pause playback' : 'Play'}
          onClick={() => playback.toggle()}
        >
          <Icon shape={playback.isPlaying.value ? 'pause' : 'play'} />
        </button>
        <button type="button" aria-label="Go to the next event" onClick={() => goToNeighbor(session, 'after')}>
          <Icon shape="forward" />
        </button>
        <ShownTime playback={playback} />
        <button type="button" aria-pressed={playback.isLive.value} onClick={() => playback.goLive()}>
          Live
        </button>
        {about.value?.engine === NetworkEngine.EMULATED && <VirtualTimeControls session={session} />}
        <details>
          <summary>Keyboard shortcuts</summary>
          Space pauses or resumes playback. The left and right arrow keys step backward and forward; hold Shift to jump
          between events. Home jumps to the start, and End returns to the live view. When the graph has focus, the arrow
          keys pan, plus and minus zoom, and 0 resets the view.
        </details>
      </div>
    </div>
  );
}

/**
 * Displays the playback time. This is a separate component so that its frequent updates do not re-render the buttons.
 */
function ShownTime({ playback }: { readonly playback: Playback }) {
  return <span class="shown-time">{formatTime(useSampled(playback.shown, 50))}</span>;
}

/** Interval at which the time is updated for screen readers during playback, in milliseconds. */
const SPEECH_PERIOD = 5_000;

interface Span {
  readonly begin: number;
  readonly end: number;
}

/** Slider that displays and changes the playback position, from the earliest known time to the present. */
function Track({ session }: { readonly session: NetworkSession }) {
  const { playback, begin } = session.model;
  /** The slider's range, frozen during a drag so that the scale does not shift under the pointer. */
  const held = useSignal<Span | undefined>(undefined);
  const shown = useSampled(playback.shown, 50);
  const spoken = useSampled(playback.shown, SPEECH_PERIOD);
  void session.model.version.value;
  const span = held.value ?? { begin, end: Math.max(playback.end, begin + 1) };
  const release = (): void => void (held.value = undefined);
  return (
    <div class="track">
      <input
        type="range"
        aria-label="Playback position"
        aria-valuetext={formatTime(playback.isPlaying.value ? spoken : shown)}
        min={span.begin}
        max={span.end}
        step="any"
        value={playback.isLive.value ? span.end : shown}
        onPointerDown={() => (held.value = span)}
        onPointerUp={release}
        onPointerCancel={release}
        onInput={({ currentTarget: { valueAsNumber } }) =>
          valueAsNumber >= span.end ? playback.goLive() : playback.seek(valueAsNumber)
        }
      />
    </div>
  );
}

/** Distance that an arrow key seeks, in milliseconds of real time at the current replay speed. */
const STEP = 100;

/** A keyboard shortcut for playback. */
interface TimeKey {
  /** The `KeyboardEvent.key` value, prefixed with `Shift+` if the shortcut requires Shift. */
  readonly key: string;
  readonly act: (session: NetworkSession) => void;
}

const KEYS: readonly TimeKey[] = [
  { key: ' ', act: ({ model }) => model.playback.toggle() },
  { key: 'ArrowLeft', act: (session) => move(session, -STEP) },
  { key: 'ArrowRight', act: (session) => move(session, STEP) },
  { key: 'Shift+ArrowLeft', act: (session) => goToNeighbor(session, 'before') },
  { key: 'Shift+ArrowRight', act: (session) => goToNeighbor(session, 'after') },
  { key: 'Home', act: ({ model }) => model.playback.seek(model.begin) },
  { key: 'End', act: ({ model }) => model.playback.goLive() },
];

/** Installs the global playback shortcuts. Keys that the focused element handles itself are ignored. */
function useKeys(session: NetworkSession): void {
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const name = `${event.shiftKey ? 'Shift+' : ''}${event.key}`;
      const found = KEYS.find(({ key }) => key === name);
      if (
        found === undefined ||
        event.defaultPrevented ||
        event.ctrlKey ||
        event.altKey ||
        event.metaKey ||
        isKeyTaken(event)
      )
        return;
      event.preventDefault();
      found.act(session);
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [session]);
}

/** Seeks to the previous or next event relative to the displayed time. */
function goToNeighbor({ model }: NetworkSession, side: 'before' | 'after'): void {
  model.playback.seek(happeningsAround(model, model.playback.shown.value)[side]);
}

function move({ model: { playback } }: NetworkSession, by: number): void {
  playback.seek(playback.shown.value + by * playback.rate.value);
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
  const speed = session.model.about.value?.speed ?? 0;
  return (
    <fieldset class="virtual-time" aria-label="Virtual time">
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
      <Failure of={command} />
      {STEPS.map(([ms, label]) => (
        <CommandButton
          key={ms}
          isRepeatable
          title={`Advance by ${label}, then pause`}
          onCommand={() => advance(session, ms)}
        >
          +{label}
        </CommandButton>
      ))}
    </fieldset>
  );
}

/** Sets the speed of virtual time as a multiple of real time. A speed of 0 pauses the network. */
async function setSpeed({ api, name, model }: NetworkSession, speed: number): Promise<void> {
  await api.networks.setSpeed({ network: name, speed });
  const { about, playback } = model;
  if (about.value !== undefined) about.value = { ...about.value, speed };
  playback.onTime(playback.end, speed);
}

/** Pauses an emulated network, advances its clock by `ms` milliseconds and animates the step. */
export async function advance(session: NetworkSession, ms: number): Promise<void> {
  const { api, name, model } = session;
  if (model.about.value?.speed !== 0) await setSpeed(session, 0);
  model.playback.goLive();
  const { time } = await api.networks.advance({ network: name, duration: toDuration(ms) });
  model.playback.onTime(fromDuration(time), 0);
}
