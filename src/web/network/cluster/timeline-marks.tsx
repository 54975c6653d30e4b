// Marks on the timeline for the times at which members joined, failed, left or recovered.

import { MEMBER_STATES } from '../../ui/member-states.js';
import { describeEvent } from '../event-list.js';
import { STATE_AFTER } from '../model/member-views.js';
import type { NetworkModel } from '../model/network-model.js';

/** Minimum distance between marks, as a fraction of the timeline. A report closer to the previous mark has none. */
const MIN_DISTANCE = 0.025;

interface TimelineMarksProps {
  readonly model: NetworkModel;
  /** Network times at the two ends of the timeline, in milliseconds. */
  readonly begin: number;
  readonly end: number;
}

/** Displays an icon for each member report. The event list offers the same reports to keyboards and screen readers. */
export function TimelineMarks({ model, begin, end }: TimelineMarksProps) {
  const fractionOf = (at: number): number => (at - begin) / (end - begin);
  let nextFree = begin;
  const marked = model.members.reports.filter(({ at }) => {
    if (at < nextFree || at > end) return false;
    nextFree = at + MIN_DISTANCE * (end - begin);
    return true;
  });
  return (
    <div class="timeline-marks" aria-hidden="true">
      {marked.map((report) => {
        const { at, reason, members } = report;
        const { tone, icon: Icon } = MEMBER_STATES[STATE_AFTER[reason]];
        return (
          <span
            key={`${at} ${members[0]}`}
            data-tone={tone}
            style={{ left: `${(100 * fractionOf(at)).toFixed(1)}%` }}
            title={describeEvent({ kind: 'member', at, report }, model)}
          >
            <Icon />
          </span>
        );
      })}
    </div>
  );
}
