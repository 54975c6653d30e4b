// Renders the HTML reports for a graded class: an overview for the instructor, and a page for each student that lists
// the problems to fix. Each page is a self-contained file.

import { joinPath } from '../../testbed/builds/recipes/source-tree.js';
import type { TextFile } from '../../testbed/network-file/schema/shape.js';
import { distribution } from '../../testbed/recording/statistics.js';
import { histogramChart } from '../../testbed/report/charts/bars.js';
import { CARD_SIZE } from '../../testbed/report/charts/plot.js';
import {
  htmlPage,
  htmlTable,
  keyFigures,
  notice,
  type Section,
  type SortableRow,
  sortableTable,
} from '../../testbed/report/html/page.js';
import { evidenceTable } from '../../testbed/report/html/sections.js';
import { escapeMarkup } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { formatCost, type GradeFailure } from './feedback.js';
import {
  type ClassGrades,
  type Grade,
  getFirstFailureTitle,
  type RequirementStats,
  summarizeFailedRequirements,
} from './grade-class.js';
import type { GradingConfig } from './grading-file.js';
import { formatPoints } from './network-scores.js';
import { OVERLAY_ARCHIVE } from './overlay.js';
import { joinIds } from './requirement-grades.js';

/**
 * Renders the class overview as a self-contained HTML page.
 *
 * @param pageOf Returns the URL of a submission's page, relative to the overview.
 */
export function renderClassPage(graded: ClassGrades, pageOf: (submission: string) => string): string {
  const stats = summarizeFailedRequirements(graded);
  return htmlPage({
    kind: 'Class grades',
    title: graded.grading.name,
    lead: classLead(graded),
    sections: [distributionSection(graded), failedRequirementsSection(stats), gradesSection(graded, pageOf)],
  });
}

function classLead({ grading, grades }: ClassGrades): string {
  const median = distribution(grades.flatMap(({ total }) => total ?? []))?.median;
  const warnAbout = ({ length }: readonly Grade[], text: string): string =>
    length === 0 ? '' : notice('INVALID', `${formatCount(length, 'submission')} ${text}`);
  const ungraded = grades.filter(({ total }) => total === undefined);
  const graded = grades.filter(({ total }) => total !== undefined);
  const unbuilt = graded.filter(({ result }) => result.failure !== undefined);
  return [
    warnAbout(ungraded, 'received no grade. Fix the problems marked "needs review" and run the grader again.'),
    warnAbout(unbuilt, 'failed to build or start and received no points. See the student pages for details.'),
    keyFigures([
      ['Submissions', String(grades.length)],
      ['Median score', median === undefined ? 'none' : formatScore(median, grading.maxPoints)],
      ['Full marks', String(grades.filter(({ total }) => total === grading.maxPoints).length)],
      ['Need review', String(ungraded.length)],
    ]),
  ].join('');
}

function formatScore(points: number, maxPoints: number): string {
  return `${points} <span class="quiet">of ${maxPoints} points</span>`;
}

function gradesSection({ grading, grades }: ClassGrades, pageOf: (submission: string) => string): Section {
  const parts = grades[0]?.parts ?? [];
  const columns = [
    { name: 'student', isText: true },
    { name: `total (${grading.maxPoints})` },
    { name: 'first failure', isText: true },
    ...parts.map(({ name, points }) => ({ name: `${name} (${formatPoints(points)})` })),
    { name: 'time' },
  ];
  const rows = grades.map((grade) => buildRow(grade, pageOf(grade.result.submission)));
  return { heading: 'Grades', content: sortableTable(columns, rows) };
}

function buildRow(grade: Grade, page: string): SortableRow {
  const { result, parts, total, failures, requirements, reviewNotes, remarks } = grade;
  const { submission, seconds } = result;
  const reason = getFirstFailureTitle(grade);
  const more =
    failures.length > 1 && reason !== '' ? ` <span class="quiet">and ${failures.length - 1} more</span>` : '';
  const checks = [...reviewNotes, ...remarks].join('; ');
  const note = checks === '' ? '' : `<span class="quiet">needs review: ${escapeMarkup(checks)}</span>`;
  const failed = requirements.filter(({ outcome }) => outcome === 'failed').map(({ requirement }) => requirement);
  return {
    cells: [
      { text: submission, markup: `<a href="${escapeMarkup(page)}">${escapeMarkup(submission)}</a>` },
      { text: String(total ?? ''), value: total ?? -1, markup: `<b>${total ?? ''}</b>` },
      { text: reason, markup: `${escapeMarkup(reason)}${more}${note}` },
      ...parts.map(({ earned }) =>
        total === undefined ? { text: '', value: -1 } : { text: formatPoints(earned), value: earned },
      ),
      { text: formatDuration(seconds), value: seconds },
    ],
    keywords: failed.join(' '),
  };
}

/** Formats a duration as minutes and seconds, for example `1:05`. */
function formatDuration(seconds: number): string {
  const whole = Math.round(seconds);
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`;
}

function distributionSection({ grades }: ClassGrades): Section {
  const totals = grades.flatMap(({ total }) => (total === undefined ? [] : Math.floor(total)));
  const chart = histogramChart('Number of submissions by score', 'points', totals, CARD_SIZE);
  return { heading: 'Points', isHalf: true, content: `<figure>${chart}</figure>` };
}

function failedRequirementsSection(stats: readonly RequirementStats[]): Section | undefined {
  if (stats.length === 0) return undefined;
  const rows = stats.map(({ requirement, statement, failedCount, testedCount }) => {
    const bar = `<span class="amount series0" style="width:${Math.round((failedCount / testedCount) * 100)}%"></span>`;
    const filterButton = `<button data-filter="${requirement}" title="Show the students who failed this requirement">${failedCount} of ${testedCount}</button>`;
    return `<tr><td>${requirement}</td><td>${filterButton}${bar}</td><td>${escapeMarkup(statement)}</td></tr>`;
  });
  const content = `<div class="words window"><table><tbody>${rows.join('')}</tbody></table></div>`;
  return { heading: 'Failed requirements', isHalf: true, content };
}

/** Number of failures whose evidence is expanded initially. Fixing the first failures often fixes the others. */
const MAX_EXPANDED_FAILURES = 3;

/**
 * Renders a student's report as a self-contained HTML page. The page lists the failures first, followed by the points
 * and their explanations.
 */
export function renderStudentPage(grading: GradingConfig, grade: Grade): string {
  const sections = [
    failuresSection(grade),
    pointsSection(grade),
    untestedSection(grade),
    overlaySection(grading, grade),
    stepsSection(grade),
    networksSection(grading),
  ];
  return htmlPage({
    kind: 'Submission report',
    title: `${grade.result.submission}: ${grading.name}`,
    lead: studentLead(grading, grade),
    sections,
  });
}

/** Message for a student whose submission cannot be graded until the instructor provides its commands. */
const MISSING_COMMANDS_MESSAGE =
  'Your instructor needs more information to grade this submission (see below). Please send your instructor the commands that you use to build your node, start it and run its client.';

function studentLead({ maxPoints }: GradingConfig, { result, total, failures, reviewNotes }: Grade): string {
  const { length } = failures.filter(({ cost }) => cost !== 0);
  const several = `${length} problems found. Start with the first one, because it may cause the others.`;
  const none = failures.length > 0 ? 'No points were deducted for the problems below.' : 'No problems found.';
  const summary = [none, '1 problem found.'][length] ?? several;
  const help = result.needsCommands === true ? [MISSING_COMMANDS_MESSAGE] : [];
  const score =
    total === undefined
      ? `Not graded yet <span class="quiet">(${maxPoints} points possible)</span>`
      : formatScore(total, maxPoints);
  return [
    total === undefined ? '' : notice(length === 0 ? 'PASS' : 'FAIL', summary),
    ...[...help, ...reviewNotes].map((note) => notice('INVALID', note)),
    keyFigures([['Score', score]]),
  ].join('');
}

function failuresSection({ failures, result }: Grade): Section | undefined {
  if (failures.length === 0) return undefined;
  const overlay = result.overlayRoot === undefined ? '' : ` First save ${OVERLAY_ARCHIVE} there (see the link below).`;
  return {
    heading: 'Problems',
    caption: `To reproduce a problem, install Peerster, change to your submission directory and run the command shown below the problem.${overlay}`,
    content: failures.map((failure, at) => failureMarkup(failure, at < MAX_EXPANDED_FAILURES)).join(''),
  };
}

function failureMarkup({ title, details, expected, evidence, cost, command }: GradeFailure, isOpen: boolean): string {
  const deduction = ` <span class="quiet">${formatCost(cost)}</span>`;
  const shown = [
    expected === undefined ? '' : `<p>Expected: ${escapeMarkup(expected)}</p>`,
    evidence.length === 0 ? '' : evidenceTable(evidence),
    details.length === 0 ? '' : `<pre>${escapeMarkup(details.join('\n'))}</pre>`,
  ].join('');
  const evidenceMarkup =
    shown === '' ? '' : `<details${isOpen ? ' open' : ''}><summary>Evidence</summary>${shown}</details>`;
  return `<h3>${escapeMarkup(title)}${deduction}</h3>${evidenceMarkup}<pre class="command">${escapeMarkup(command)}</pre>`;
}

function pointsSection({ parts, total }: Grade): Section | undefined {
  if (total === undefined) return undefined;
  const rows = parts.map(({ name, earned, points, explanation }) => [
    name,
    `${formatPoints(earned)} of ${formatPoints(points)}`,
    explanation,
  ]);
  return { heading: 'Points', content: `<div class="words">${htmlTable(['part', 'points', 'details'], rows)}</div>` };
}

function untestedSection({ requirements }: Grade): Section | undefined {
  const untested = requirements.filter(({ note, cost }) => note !== '' && cost === 0);
  if (untested.length === 0) return undefined;
  const rows = [...Map.groupBy(untested, ({ note }) => note)].map(([note, group]) => [joinIds(group), note]);
  return {
    heading: 'Not tested',
    caption: 'These requirements could not be observed and cost no points.',
    content: `<div class="words">${htmlTable(['requirements', 'reason'], rows)}</div>`,
  };
}

function overlaySection({ overlay }: GradingConfig, { result: { overlayRoot } }: Grade): Section | undefined {
  if (overlay === undefined || overlayRoot === undefined) return undefined;
  const link = `<a download="${OVERLAY_ARCHIVE}" href="data:application/gzip;base64,${overlay.archive}">${OVERLAY_ARCHIVE}</a>`;
  const list = overlay.files.map(({ path }) => `<li>${escapeMarkup(joinPath(overlayRoot, path))}</li>`).join('');
  return {
    heading: "Your instructor's files",
    caption: 'These files were added to your submission before it was built, replacing your own versions.',
    content: `<ul>${list}</ul><p>To reproduce a problem, save ${link} in your submission directory. The commands extract it into a temporary copy of your files.</p>`,
  };
}

function stepsSection({ result: { steps, seconds } }: Grade): Section {
  const list = steps.map((step) => `<li>${escapeMarkup(step)}</li>`).join('');
  return {
    heading: 'Build steps',
    caption: `Building and testing took ${Math.round(seconds)} s in total.`,
    content: `<ol>${list}</ol>`,
  };
}

/** Returns the section with the files that the networks reference. The links are data URLs and need no server. */
function networksSection({ networks }: GradingConfig): Section | undefined {
  const links = networks.flatMap(({ files }) => files.slice(1)).map((file) => `<li>${linkTo(file)}</li>`);
  if (links.length === 0) return undefined;
  return {
    heading: 'Network files',
    caption: 'Before you reproduce a run, save these files in your submission directory.',
    content: `<ul>${links.join('')}</ul>`,
  };
}

function linkTo({ path, text }: TextFile): string {
  return `<a download="${escapeMarkup(path)}" href="data:text/plain;charset=utf-8,${encodeURIComponent(text)}">${escapeMarkup(path)}</a>`;
}
