import { formatCount } from '../../../core/format.js';
import { coverageComparison } from '../charts/coverage.js';
import { infectionTree } from '../charts/graphs.js';
import { ruleClass } from '../charts/theme.js';
import { type ComparisonRow, compareRules, curveEnd, formatMeasure, type RuleRuns } from '../comparison.js';
import { escapeMarkup } from '../format.js';
import { type Provenance, provenanceInWords } from '../provenance.js';
import { hasOnlyMeasures, outcomeOf, remarksOnOrder } from '../results.js';
import { htmlPage, provenanceMarkup, type Section } from './page.js';
import {
  assertionsSection,
  curveOver,
  filesSection,
  graphSection,
  machineSection,
  recordedSection,
  requirementsSection,
  runsSection,
} from './sections.js';

type Rules = readonly [RuleRuns, ...RuleRuns[]];

/** Spreading rules side by side as one HTML file, which loads nothing else. */
export function comparisonPage(rules: Rules, provenance: Provenance): string {
  const [first] = rules;
  const sections = [
    measuresSection(rules),
    rules.every(hasOnlyMeasures) ? undefined : coverageSection(rules),
    infectionSection(rules),
    ...rules.flatMap(resultSections),
    graphSection(first),
    filesSection(first, provenance),
  ];
  return htmlPage(first.scenario.name, leadMarkup(rules) + provenanceMarkup(provenanceInWords(provenance)), sections);
}

function leadMarkup(rules: Rules): string {
  const [{ runs }] = rules;
  const { nodes, rumors, engine } = runs[0].report;
  const facts = `${formatCount(nodes, 'node')}, ${formatCount(rumors, 'rumor')}, on the engine ${engine}. ${formatCount(runs.length, 'run')} of each spreading rule, with the same ${runs.length === 1 ? 'seed' : 'seeds'}.`;
  return `${rules.map(outcomeMarkup).join('')}<p>${facts}</p>`;
}

function outcomeMarkup({ title, rate, runs }: RuleRuns): string {
  const outcome = outcomeOf(rate);
  const remarks = remarksOnOrder(runs).map((remark) => `<p>${remark}</p>`);
  return `<p class="outcome ${outcome === 'PASS' ? 'kept' : 'broken'}">${escapeMarkup(title)}: ${outcome}</p>${remarks.join('')}`;
}

function measuresSection(rules: Rules): Section {
  const heads = rules.map((rule, place) => `<th scope="col">${keyMarkup(rule, place)}</th>`).join('');
  const rows = compareRules(rules).map(measureMarkup).join('');
  const several =
    rules[0].runs.length > 1
      ? ' Medians of the runs, and below them the range without the lowest and the highest tenth.'
      : '';
  return {
    heading: 'Time and cost',
    caption: `✓ marks the better value; less is better everywhere.${several}`,
    content: `<div class="scroll" tabindex="0"><table><thead><tr><th></th>${heads}<th scope="col">lower bound</th></tr></thead><tbody>${rows}</tbody></table></div>`,
  };
}

function keyMarkup({ title }: RuleRuns, place: number): string {
  return `<span class="${ruleClass(place)} key">${escapeMarkup(title)}</span>`;
}

/** In rem: columns differ in width, and bars are to be compared. */
const LONGEST_BAR = 7;

/** A row with a bar for each rule: the longest is that of the largest value. */
function measureMarkup({ measure, values, bound }: ComparisonRow): string {
  const most = Math.max(...values.map(({ over: { median } }) => (Number.isFinite(median) ? median : 0)));
  const cells = values.map(({ over, text, isBest }, place) => {
    const range =
      over.p10 === over.p90
        ? ''
        : `<span class="quiet">${formatMeasure(measure, over.p10)} to ${formatMeasure(measure, over.p90)}</span>`;
    const share = Number.isFinite(over.median) ? over.median / (most || 1) : 1;
    const bar = `<span class="${ruleClass(place)} amount" style="width:${(LONGEST_BAR * share).toFixed(2)}rem"></span>`;
    return `<td><span${isBest ? ' class="best"' : ''}>${text}</span>${bar}${range}</td>`;
  });
  const last = bound === undefined ? '' : formatMeasure(measure, bound);
  return `<tr><td>${measure.name}</td>${cells.join('')}<td class="bound">${last}</td></tr>`;
}

function coverageSection(rules: Rules): Section {
  const end = curveEnd(rules);
  const curves = rules.map(({ runs }) => curveOver(runs, end));
  const [{ runs, summary }] = rules;
  const keys = rules.map(keyMarkup).join(' &ensp; ');
  const band = runs.length > 1 ? ' Means of the runs; the bands are where four fifths of them lie.' : '';
  return {
    heading: 'Coverage',
    caption: `The share of the nodes that have a rumor so long after its publication, over all rumors.${band}`,
    content: `<p>${keys}</p><figure>${coverageComparison(curves, summary.numbers.lowerBoundMs?.median ?? 0)}</figure>`,
  };
}

/** The way of the first rumor, which all rules got from the same node. */
function infectionSection(rules: Rules): Section | undefined {
  const trees = rules.flatMap((rule, place) => {
    const infection = rule.chartData?.infection;
    return infection === undefined
      ? []
      : [`<figure>${keyMarkup(rule, place)}${infectionTree(infection.tree)}</figure>`];
  });
  if (trees.length === 0) return undefined;
  const caption =
    'Who got the first rumor from whom in the first run: its source in the middle, a ring for each hop, the later the paler.';
  return { heading: 'Infection trees', caption, content: `<div class="beside">${trees.join('')}</div>` };
}

/** What one rule has recorded, its assertions, requirements and runs, as on a page of its own. */
function resultSections(rule: RuleRuns): Section[] {
  return [recordedSection, assertionsSection, requirementsSection, machineSection, runsSection].flatMap((make) => {
    const section = make(rule);
    return section === undefined ? [] : [{ ...section, heading: `${section.heading}: ${rule.title}` }];
  });
}
