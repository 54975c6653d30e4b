// The Lessons page, which has a card for each lesson and one for the strategy editor.

import {
  ArrowRight,
  CircleDashed,
  CodeXml,
  DatabaseBackup,
  Dices,
  Gauge,
  GraduationCap,
  HeartPulse,
  type LucideIcon,
  Megaphone,
  Unplug,
  VenetianMask,
} from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import type { Api } from '../api/api.js';
import { linkTo } from '../route.js';
import { Badge, Page } from '../ui/components.js';
import { useTitle } from '../ui/hooks.js';
import { findLatestNetwork } from './attempts.js';
import { INTRO_LESSON } from './introduction.js';
import type { Lesson } from './lesson-runner.js';
import { LESSONS } from './lessons.js';
import { progressOf } from './progress.js';

/** Icons by lesson ID. A lesson that is not listed gets a generic icon. */
const ICONS: Readonly<Record<string, LucideIcon>> = {
  hello: Megaphone,
  dissemination: Dices,
  cut: Unplug,
  memory: DatabaseBackup,
  traffic: Gauge,
  liar: VenetianMask,
  detection: HeartPulse,
};

/** Lists the lessons with the user's progress. */
export function LessonList({ api }: { readonly api: Api }) {
  useTitle('Lessons');
  const lessons = [INTRO_LESSON, ...LESSONS];
  const completedCount = lessons.filter((lesson) => progressOf(lesson) === 'completed').length;
  return (
    <Page
      title="Lessons"
      description="Predict what a network will do, then watch real nodes do it. Take the lessons in any order."
      actions={
        <div class="lesson-progress">
          {completedCount} of {lessons.length} completed
          <meter min={0} max={lessons.length} value={completedCount} aria-hidden="true" />
        </div>
      }
    >
      <ul class="lesson-list" aria-label="Lessons">
        {lessons.map((lesson, number) => (
          <Entry
            key={lesson.id}
            icon={ICONS[lesson.id] ?? GraduationCap}
            kind={number === 0 ? 'Introduction' : `Lesson ${number}`}
            title={lesson.title}
            summary={lesson.summary}
            href={linkTo(findLatestNetwork(lesson))}
          >
            <ProgressBadge lesson={lesson} />
          </Entry>
        ))}
        <Entry
          icon={CodeXml}
          kind="Challenge"
          title="Write your own strategy"
          summary="Write the forwarding rule in JavaScript, and try to beat the built-in strategies."
          href={api.strategyEditorUrl}
        >
          <Badge>Opens the strategy editor</Badge>
        </Entry>
      </ul>
    </Page>
  );
}

interface EntryProps {
  readonly icon: LucideIcon;
  /** Text above the title, such as "Lesson 2". */
  readonly kind: string;
  readonly title: string;
  readonly summary: string;
  readonly href: string;
  /** The badge at the bottom of the card. */
  readonly children: ComponentChildren;
}

function Entry({ icon: Icon, kind, title, summary, href, children }: EntryProps) {
  return (
    <li class="card">
      <Icon />
      <div>
        <small>{kind}</small>
        <h2>
          <a href={href}>{title}</a>
        </h2>
      </div>
      <p>{summary}</p>
      <footer>
        {children}
        <ArrowRight />
      </footer>
    </li>
  );
}

function ProgressBadge({ lesson }: { readonly lesson: Lesson }) {
  const progress = progressOf(lesson);
  if (progress === undefined) return <Badge>Not started</Badge>;
  if (progress === 'completed') return <Badge tone="good">Completed</Badge>;
  return (
    <Badge tone="info" icon={CircleDashed}>
      Started
    </Badge>
  );
}
