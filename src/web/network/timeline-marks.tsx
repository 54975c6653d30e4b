// The marks on the timeline. Changes to nodes, faults and members are above the slider, and publications are below it.

import { Heart, type LucideIcon, Minus, Pause, Play, Plus, RotateCcw, Send, X, Zap } from 'lucide-preact';
import { useMemo } from 'preact/hooks';
import { MEMBER_STATES } from '../ui/member-states.js';
import { formatTime } from '../ui/text.js';
import { describeEvent, type EventListEntry, endTimeOf, keyOfEvent, listEvents } from './event-list.js';
import type { NodeChange } from './model/changes.js';
import { STATE_AFTER } from './model/member-views.js';
import type { NetworkModel } from './model/network-model.js';

/** Width of a mark, in pixels. Events that are closer together share a mark. */
const MARK_WIDTH_PX = 24;
/** Maximum number of events that the label of a shared mark names. */
const MAX_NAMED_EVENTS = 4;

interface MarkStyle {
  readonly tone: string;
  readonly icon: LucideIcon;
}

const NODE_STYLES: Readonly<Record<NodeChange, MarkStyle>> = {
  added: { tone: 'good', icon: Plus },
  crashed: { tone: 'bad', icon: X },
  restarted: { tone: 'good', icon: RotateCcw },
  'restarted-without-state': { tone: 'warn', icon: RotateCcw },
  paused: { tone: 'warn', icon: Pause },
  resumed: { tone: 'good', icon: Play },
  removed: { tone: 'neutral', icon: Minus },
};

/** Returns the style of an event's mark, or undefined for link changes, which are too frequent in a moving network. */
function styleOf(entry: EventListEntry): MarkStyle | undefined {
  if (entry.kind === 'publication') return { tone: 'info', icon: Send };
  if (entry.kind === 'member') return MEMBER_STATES[STATE_AFTER[entry.report.reason]];
  const [change] = entry.changes;
  if (change.kind === 'link') return undefined;
  if (change.kind === 'node') return NODE_STYLES[change.change];
  return change.isActive ? { tone: 'bad', icon: Zap } : { tone: 'good', icon: Heart };
}

interface TimelineMarksProps {
  readonly model: NetworkModel;
  /** Network times at the two ends of the timeline, in milliseconds. */
  readonly begin: number;
  readonly end: number;
  /** Width of the timeline, in pixels. */
  readonly width: number;
}

/** Displays both rows of marks. A mark names its events on hover and focus, and seeks to the first event on a click. */
export function TimelineMarks({ model, ...scale }: TimelineMarksProps) {
  const version = model.version.value;
  const [changes, publications] = useMemo(() => {
    const entries = [...listEvents(model)].filter(styleOf).reverse();
    return [entries.filter(({ kind }) => kind !== 'publication'), entries.filter(({ kind }) => kind === 'publication')];
  }, [model, version]);
  return (
    <>
      <MarkRow model={model} {...scale} name="changes" entries={changes} />
      <MarkRow model={model} {...scale} name="publications" entries={publications} />
    </>
  );
}

interface MarkRowProps extends TimelineMarksProps {
  readonly name: string;
  /** The events of the row, oldest first. */
  readonly entries: readonly EventListEntry[];
}

function MarkRow({ model, begin, end, width, name, entries }: MarkRowProps) {
  const minDistance = ((end - begin) * MARK_WIDTH_PX) / width;
  const groups: [EventListEntry, ...EventListEntry[]][] = [];
  for (const entry of entries) {
    if (entry.at < begin || entry.at > end) continue;
    const last = groups.at(-1);
    if (last !== undefined && entry.at - last[0].at < minDistance) last.push(entry);
    else groups.push([entry]);
  }
  return (
    <div class={`timeline-marks ${name}`} role="group" aria-label={`Timeline of ${name}`}>
      {groups.map((group) => {
        const [first] = group;
        const { tone, icon: Icon } = styleOf(first) as MarkStyle;
        const lines = group
          .slice(0, MAX_NAMED_EVENTS)
          .map((entry) => `At ${formatTime(entry.at)}, ${describeEvent(entry, model)}`);
        if (group.length > MAX_NAMED_EVENTS) lines.push(`and ${group.length - MAX_NAMED_EVENTS} more`);
        return (
          <button
            key={keyOfEvent(first)}
            type="button"
            aria-label={lines.join('\n')}
            style={{ '--at': ((first.at - begin) / (end - begin)).toFixed(4) }}
            onClick={() => model.playback.seek(endTimeOf(first))}
          >
            <span data-tone={tone} class={group.length > 1 ? 'several' : undefined}>
              <Icon />
            </span>
          </button>
        );
      })}
    </div>
  );
}
