// Renders sequence diagrams of the datagrams that a few nodes exchange. The diagrams illustrate counterexamples and the
// user guide.
import { escapeMarkup } from '../../../text/escape.js';

/** One row of a sequence diagram: a datagram, or a note on a node's lifeline if `to` is undefined. */
export interface SequenceStep {
  readonly from: string;
  readonly to?: string | undefined;
  readonly text: string;
  /**
   * A `lost` arrow ends in a cross before it reaches the receiver. `wrong` arrows are red, and `correct` arrows are
   * green.
   */
  readonly look?: 'given' | 'lost' | 'wrong' | 'correct' | undefined;
}

export interface SequenceDiagram {
  readonly description: string;
  readonly nodes: readonly string[];
  readonly steps: readonly SequenceStep[];
}

/** Minimum distance between two lifelines. */
const MIN_LIFELINE_SPACING_PX = 210;
const MIN_MARGIN_PX = 80;
const HEADER_HEIGHT_PX = 62;
const STEP_HEIGHT_PX = 40;
const CHARACTER_WIDTH_PX = 7.5;

const STYLE = `<style>
rect { fill: #fff; stroke: #c9d3dd }
text { fill: #1b2733; text-anchor: middle }
.name { font-weight: 600 }
.life { stroke: #9aa8b5; stroke-dasharray: 3 4 }
.way { stroke: #0b6bcb; stroke-width: 2 }
.head { fill: #0b6bcb }
.lost { stroke: #c2321f; stroke-width: 2; fill: none }
.note { fill: #fff4cf; stroke: #d9b64a }
.wrong .way { stroke: #c2321f }
.wrong .head { fill: #c2321f }
.correct .way { stroke: #1a7f37; stroke-dasharray: 6 4 }
.correct .head { fill: #1a7f37 }
@media (prefers-color-scheme: dark) {
  rect { fill: #18212b; stroke: #3b4a59 }
  text { fill: #e6edf3 }
  .way { stroke: #6cb6ff }
  .head { fill: #6cb6ff }
  .lost, .wrong .way { stroke: #ff8a75 }
  .wrong .head { fill: #ff8a75 }
  .correct .way { stroke: #4cc36b }
  .correct .head { fill: #4cc36b }
  .note { fill: #43390f; stroke: #8d7725 }
}
</style>`;

/** Renders a sequence diagram as a standalone SVG document that supports light and dark color schemes. */
export function renderSequenceDiagram({ description, nodes, steps }: SequenceDiagram): string {
  const widest = (matches: (step: SequenceStep) => boolean): number =>
    Math.max(0, ...steps.filter(matches).map(({ text }) => text.length * CHARACTER_WIDTH_PX + 16));
  const isAtEdge = ({ from }: SequenceStep): boolean => from === nodes[0] || from === nodes.at(-1);
  const margin = Math.max(MIN_MARGIN_PX, widest((step) => step.to === undefined && isAtEdge(step)) / 2 + 8);
  const spacing = Math.max(
    MIN_LIFELINE_SPACING_PX,
    widest(({ to }) => to !== undefined),
  );
  const [width, height] = [
    2 * margin + (nodes.length - 1) * spacing,
    HEADER_HEIGHT_PX + steps.length * STEP_HEIGHT_PX + 16,
  ];
  const x = (node: string): number => margin + nodes.indexOf(node) * spacing;
  const lifelines = nodes.map(
    (node) =>
      `<text class="name" x="${x(node)}" y="28">${escapeMarkup(node)}</text><line class="life" x1="${x(node)}" x2="${x(node)}" y1="38" y2="${height - 12}"/>`,
  );
  const drawn = steps.map((step, at) => {
    const { from, to, text, look } = step;
    const y = HEADER_HEIGHT_PX + at * STEP_HEIGHT_PX + 14;
    const markup = to === undefined ? renderNote(x(from), y, text) : renderArrow([x(from), x(to)], spacing, y, step);
    return look === 'wrong' || look === 'correct' ? `<g class="${look}">${markup}</g>` : markup;
  });
  const head = `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  return `${head} role="img" font-family="system-ui, sans-serif" font-size="14">
<title>${escapeMarkup(description)}</title>
${STYLE}
<rect x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="8"/>
${[...lifelines, ...drawn].join('\n')}
</svg>
`;
}

function renderNote(x: number, y: number, text: string): string {
  const width = text.length * CHARACTER_WIDTH_PX + 16;
  return `<rect class="note" x="${x - width / 2}" y="${y - 17}" width="${width}" height="24" rx="4"/><text x="${x}" y="${y}">${escapeMarkup(text)}</text>`;
}

/** Renders a labeled arrow between two x coordinates. `spacing` is the distance between lifelines, in pixels. */
function renderArrow(
  [from, to]: readonly [number, number],
  spacing: number,
  y: number,
  { text, look }: SequenceStep,
): string {
  const isLost = look === 'lost';
  const direction = Math.sign(to - from);
  const end = isLost ? from + (to - from) * 0.75 : to - direction * 8;
  const tip = isLost
    ? `<path class="lost" d="M${end - 6},${y - 6}l12,12m0,-12l-12,12"/>`
    : `<path class="head" d="M${to - direction * 2},${y}l${-direction * 10},-5v10z"/>`;
  const middle = isLost ? (from + end) / 2 : to - (direction * spacing) / 2;
  return `<text x="${middle}" y="${y - 7}">${escapeMarkup(text)}</text><line class="way" x1="${from}" x2="${end}" y1="${y}" y2="${y}"/>${tip}`;
}
