// Draws the figure of docs/studies/theory.md.
import * as Plot from '@observablehq/plot';
import { composeFigure, legendMarks } from '../../src/testbed/report/charts/figure.js';
import { renderChart } from '../../src/testbed/report/charts/plot.js';
import { color } from '../../src/testbed/report/charts/theme.js';
import { DEMERS } from './published.js';
import type { Row } from './table.js';

const MAX_RUMORS_PER_NODE = 6;
const MEASURED_STYLE = { r: 3.5, fill: color('accent') };
const PUBLISHED_STYLE = { r: 8, stroke: color('source'), strokeWidth: 2 };
const THEORY_STYLE = { stroke: color('quiet'), strokeDasharray: '5 4' };

/** Returns an SVG document that plots measured, published and theoretical residue against rumors sent per node. */
export function drawFigure(rows: readonly Row[], title: string): string {
  const measured = rows.map(({ k, traffic, residue }) => ({ k, traffic: traffic.mean, residue: residue.mean }));
  // If each node sends a rumor to m random nodes, a fraction e^-m of the nodes never receives it. This is a straight
  // line on a log axis.
  const theory = [0, MAX_RUMORS_PER_NODE].map((traffic) => ({ traffic, residue: Math.exp(-traffic) }));
  const position = { x: 'traffic', y: 'residue' };
  const legend = [
    { label: 'Peerster, measured', dot: MEASURED_STYLE },
    { label: 'Demers et al. 1987, table 2', dot: PUBLISHED_STYLE },
    { label: 'residue = e^−rumors', line: THEORY_STYLE },
  ];
  const chart = renderChart('Residue against rumors sent per node', {
    width: 640,
    height: 370,
    x: { label: 'rumors sent per node', domain: [0, MAX_RUMORS_PER_NODE], ticks: MAX_RUMORS_PER_NODE },
    y: { label: 'residue (log scale)', type: 'log', ticks: [0.01, 0.1, 1] },
    marks: [
      Plot.line(theory, { ...position, ...THEORY_STYLE }),
      Plot.dot(DEMERS, { ...position, ...PUBLISHED_STYLE }),
      Plot.dot(measured, { ...position, ...MEASURED_STYLE }),
      Plot.text(measured, { ...position, text: ({ k }: Row) => `k = ${k}`, textAnchor: 'start', dx: 13, dy: -8 }),
      legendMarks(legend, 205),
    ],
  });
  return composeFigure(title, [chart]);
}
