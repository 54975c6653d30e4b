// Draws the figure of docs/studies/dissemination.md: latency against cost by strategy, topology and packet loss.
import * as Plot from '@observablehq/plot';
import { importTypeScript } from '../../scripts/lib/import-typescript.mjs';

/** @type {typeof import('../../scripts/media/charts.js')} */
const charts = await importTypeScript('scripts/media/charts.ts');

const LEGEND_WIDTH_PX = 160;

/** Returns the figure as an SVG document. `combinations` holds the rows of medians.csv. */
export function drawFigure(combinations) {
  const points = combinations.map((row) => ({
    topology: row.topology,
    loss: Number(row.loss),
    strategy: row.fanOut === undefined ? 'tree' : `mongering, fan-out ${row.fanOut}`,
    cost: readEstimate(row, 'packets_per_delivery', 1),
    time: readEstimate(row, 'time_to_100_ms', 1_000),
  }));
  const distinct = (key) => [...new Set(points.map((point) => point[key]))];
  const maxCost = Math.max(...points.map(({ cost }) => cost.high));
  const legend = distinct('strategy').map((label, index) => ({ label, dot: charts.dotStyle(index) }));
  // Draw a separate chart with its own time axis for each loss rate, because packet loss has the largest effect on
  // latency.
  const rows = distinct('loss').map((loss, row) =>
    charts.renderChart(`Time to 100% against packets per delivery, with ${loss * 100}% loss`, {
      width: 940,
      height: 240,
      marginTop: 30,
      marginRight: LEGEND_WIDTH_PX + 10,
      fx: { label: null, domain: distinct('topology'), tickFormat: (topology) => `${topology}, loss ${loss * 100}%` },
      x: { label: 'packets per delivery', domain: [0, maxCost * 1.05], ticks: 5 },
      y: { label: 'time to 100% (s)', zero: true, nice: true, ticks: 5 },
      marks: [
        legend.map(({ label }, index) => {
          const series = points.filter((point) => point.loss === loss && point.strategy === label);
          return seriesMarks(series, index);
        }),
        row === 0 ? charts.legendMarks(legend, -10) : null,
      ],
    }),
  );
  const title = 'Time and cost: lower left is better. Each line connects coin 0.2, 0.5 and 0.8, from left to right.';
  return charts.composeFigure(title, rows);
}

function readEstimate(row, column, divisor) {
  const [median, low, high] = ['', '_low', '_high'].map((suffix) => Number(row[column + suffix]) / divisor);
  return { median, low, high };
}

/** Returns the plot marks for one data series: a line through the medians, with horizontal and vertical error bars. */
function seriesMarks(points, index) {
  const position = { fx: 'topology', x: ({ cost }) => cost.median, y: ({ time }) => time.median };
  const errorBar = { ...position, stroke: charts.seriesStyle(index).color, strokeWidth: 1.4 };
  return [
    Plot.line(points, { ...position, ...charts.lineStyle(index) }),
    Plot.ruleX(points, { ...errorBar, y1: ({ time }) => time.low, y2: ({ time }) => time.high }),
    Plot.ruleY(points, { ...errorBar, x1: ({ cost }) => cost.low, x2: ({ cost }) => cost.high }),
    Plot.dot(points, { ...position, ...charts.dotStyle(index) }),
  ];
}
