// Time over cost of each way of spreading: a picture for each topology and loss.
import { loadCharts, toPicture } from '../../scripts/media/pictures.mjs';

const { createPlot, shapeOf, STYLE, svgPicture } = await loadCharts('charts/plot', 'sweep/page', 'html/page', 'format');

const [WIDTH, HEIGHT] = [300, 210];
const [COST, TIME] = ['datagrams_per_delivery', 'time_to_100_ms'];

/** The figure as SVG. `combinations`: rows of medians.csv. */
export function drawFigure(combinations) {
  const valuesOf = (column) => [...new Set(combinations.map((each) => each[column]))];
  const [topologies, losses] = [valuesOf('topology'), valuesOf('loss')];
  const most = (column) => Math.max(...combinations.map((each) => Number(each[`${column}_high`])));
  const panels = losses.flatMap((loss, row) => {
    // Times are to the scale of their row: losses change them most.
    const inRow = combinations.filter((each) => each.loss === loss);
    const slowest = Math.max(...inRow.map((each) => Number(each[`${TIME}_high`]))) / 1_000;
    return topologies.map((topology, column) => {
      const inside = inRow.filter((each) => each.topology === topology);
      const panel = drawPanel(inside, { cost: most(COST), time: slowest });
      return place(panel, column * WIDTH, row * (HEIGHT + 24) + 24, `${topology}, loss ${Number(loss) * 100} %`);
    });
  });
  const size = [topologies.length * WIDTH, losses.length * (HEIGHT + 24) + 24];
  const content = keys() + panels.join('');
  const figure = svgPicture(...size, 'Time over cost of trees and of mongering, by topology and loss', content);
  return toPicture(figure, 'Time and cost: nearer to the corner is better', STYLE, [
    'tick',
    'axis',
    'base',
    'grid',
    'trend',
    'dot',
    'whisker',
  ]);
}

function place(panel, left, top, title) {
  const open = `<svg x="${left}" y="${top}" width="${WIDTH}" height="${HEIGHT}" `;
  return `<text class="axis" x="${left + 62}" y="${top + 4}">${title}</text>${panel.replace('<svg ', open)}`;
}

/** A line for each fan-out, from the lowest coin to the highest, and a dot for trees. */
function drawPanel(combinations, most) {
  const { x, y, axes } = createPlot(
    { name: 'datagrams per delivery', most: most.cost * 1.05 },
    { name: 'last delivery, s', most: most.time * 1.15 },
    { width: WIDTH, height: HEIGHT },
  );
  const ways = [...new Set(combinations.map(({ fanOut }) => fanOut))]; // undefined: trees
  const lines = ways.map((way) => combinations.filter(({ fanOut }) => fanOut === way));
  const drawn = lines.map((points, line) => {
    const pixels = (column, scale, unit) =>
      points.map((each) =>
        ['', '_low', '_high'].map((bound) => Math.round(scale(each[column + bound] / unit) * 10) / 10),
      );
    const [costs, times] = [pixels(COST, x, 1), pixels(TIME, y, 1_000)];
    const whiskers = costs.map(
      ([cost, low, high], at) => `M${low},${times[at][0]}H${high}M${cost},${times[at][1]}V${times[at][2]}`,
    );
    const trend = costs.map(([cost], at) => `${cost},${times[at][0]}`).join('L');
    const dots = costs.map(
      ([cost], at) => `<path class="dot" transform="translate(${cost} ${times[at][0]})" d="${shapeOf(line)}"/>`,
    );
    return `<g class="rule${line}"><path class="trend" d="M${trend}"/><path class="whisker" d="${whiskers.join('')}"/>${dots.join('')}</g>`;
  });
  return svgPicture(WIDTH, HEIGHT, '', axes + drawn.join(''));
}

function keys() {
  const names = ['tree', 'mongering, fan-out 1', 'fan-out 2', 'fan-out 4'];
  const marks = names.map((name, line) => {
    const left = [20, 80, 240, 330][line];
    return `<g class="rule${line}"><path class="dot" transform="translate(${left} 4)" d="${shapeOf(line)}"/></g><text class="axis" x="${left + 10}" y="8">${name}</text>`;
  });
  return `${marks.join('')}<text class="tick" x="430" y="8">coin 0.2, 0.5, 0.8 from left to right</text>`;
}
