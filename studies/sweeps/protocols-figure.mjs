// Draws the figure of docs/studies/protocols.md, with one panel per protocol.
import * as Plot from '@observablehq/plot';
import { importTypeScript } from '../../scripts/lib/import-typescript.mjs';

/** @type {typeof import('../../scripts/media/charts.js')} */
const charts = await importTypeScript('scripts/media/charts.ts');

const LAYOUT = { width: 450, height: 284, marginTop: 42 };
const LEGEND_WIDTH_PX = 150;
/** Width of the in-degree bins. Narrower bins would be noisy with only 3,000 samples. */
const BIN_WIDTH = 4;

/** Returns the figure as an SVG document. */
export function drawProtocols({ pull, hyparview, pushSum, sampling }) {
  const panels = [drawPull(pull), drawInDegrees(hyparview.inDegrees), drawVariance(pushSum), drawSampling(sampling)];
  return charts.composeFigure('Measured and published results', panels, 2);
}

function drawPanel(title, options) {
  return charts.renderChart(title, { ...LAYOUT, ...options, marks: [options.marks, charts.headingMark(title)] });
}

function drawPull(pull) {
  // Omit points with a residue of zero, which only means that there were too few runs to observe a missed node.
  const series = [
    { label: 'Demers et al. 1987', points: pull.map(({ published }) => published) },
    { label: 'measured', points: pull.filter(({ residue }) => residue > 0) },
  ].map((each, index) => ({ ...each, dot: charts.dotStyle(index) }));
  const residues = series.flatMap(({ points }) => points.map(({ residue }) => residue));
  return drawPanel('Pull with a counter: k = 1, 2, 3', {
    x: { label: 'rumors per node', domain: [0, 7], ticks: 7 },
    y: charts.valueAxis('residue', residues),
    marks: [
      series.map(({ points, dot }) => Plot.dot(points, { ...dot, x: 'traffic', y: 'residue' })),
      charts.legendMarks(series, LEGEND_WIDTH_PX),
    ],
  });
}

function drawInDegrees(inDegrees) {
  const title = 'HyParView: in-degree distribution';
  const options = { ...LAYOUT, y: { label: 'nodes' }, marks: [charts.headingMark(title)] };
  return charts.histogramChart(title, 'active views that contain the node', inDegrees, options);
}

function drawVariance(curves) {
  const geometricMean = (values) => Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
  const measured = curves[0].map((_, round) => geometricMean(curves.map((curve) => curve[round].variance)));
  const published = measured.map((_, round) => measured[0] * 0.495 ** round);
  const series = [
    { label: '0.495 per round', points: [...published.entries()] },
    { label: 'measured', points: [...measured.entries()] },
  ];
  return drawPanel('Push-sum: variance of the estimates', {
    x: { label: 'rounds', ticks: 6 },
    y: charts.valueAxis('variance', [...published, ...measured]),
    marks: lineMarks(series),
  });
}

function drawSampling(sampling) {
  /** Groups the in-degree distribution into bins and returns one point at the center of each bin. */
  const toPoints = (fractionOf) =>
    Array.from({ length: 20 }, (_, bin) => {
      const degrees = Array.from({ length: BIN_WIDTH }, (_, offset) => bin * BIN_WIDTH + offset);
      return [bin * BIN_WIDTH + (BIN_WIDTH - 1) / 2, degrees.reduce((sum, degree) => sum + fractionOf(degree), 0)];
    });
  const measured = sampling.map(({ name, inDegrees }) => ({
    label: name,
    points: toPoints((degree) => inDegrees.filter((each) => each === degree).length / inDegrees.length),
  }));
  return drawPanel('Peer sampling: in-degree distribution', {
    x: { label: 'views that contain the node', domain: [0, 80], ticks: 8 },
    y: { label: 'fraction of nodes', zero: true, ticks: 5 },
    marks: lineMarks([{ label: 'random graph', points: toPoints(inRandomGraph) }, ...measured]),
  });
}

/**
 * Returns the expected fraction of nodes with the given in-degree if each of 1,000 nodes picks 30 others at random.
 * This is a binomial distribution.
 */
function inRandomGraph(degree) {
  let fraction = (1 - 30 / 999) ** 999;
  for (let each = 1; each <= degree; each++) fraction *= (((999 - each + 1) / each) * 30) / (999 - 30);
  return fraction;
}

/** Returns a line for each series, and a legend. */
function lineMarks(series) {
  const styled = series.map((each, index) => ({ ...each, line: charts.lineStyle(index) }));
  return [styled.map(({ points, line }) => Plot.line(points, line)), charts.legendMarks(styled, LEGEND_WIDTH_PX)];
}
