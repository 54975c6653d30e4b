// The figure of docs/studies/protocols.md: a panel for each protocol.
import { loadCharts, toPicture } from '../../scripts/media/pictures.mjs';

const { createPlot, shapeOf, STYLE, svgPicture } = await loadCharts('charts/plot', 'sweep/page', 'html/page', 'format');

const SIZE = { width: 450, height: 250 };
const power = (value) => (value === 0 ? '1' : `1e${value}`);

/** The figure as SVG. */
export function drawProtocols({ pull, hyparview, pushSum, sampling }) {
  const panels = [
    ['Pull with a counter: k = 1, 2, 3', drawPull(pull)],
    ['HyParView: in how many active views a node is', drawInDegrees(hyparview.inDegrees)],
    ['Push-sum: variance of the estimates', drawVariance(pushSum)],
    ['Peer sampling: in how many views a node is', drawSampling(sampling)],
  ];
  const drawn = panels.map(([title, content], at) => {
    const [left, top] = [(at % 2) * SIZE.width, Math.floor(at / 2) * (SIZE.height + 26)];
    return `<g transform="translate(${left} ${top})"><text class="axis" x="62" y="8">${title}</text><g transform="translate(0 12)">${content}</g></g>`;
  });
  const figure = svgPicture(
    2 * SIZE.width,
    2 * (SIZE.height + 26),
    'Four protocols, measured and published',
    drawn.join(''),
  );
  return toPicture(figure, 'Measured, and published', STYLE, ['tick', 'axis', 'base', 'grid', 'trend', 'dot', 'bar']);
}

function drawPull(pull) {
  const { x, y, axes } = createPlot(
    { name: 'rumors per node', most: 7 },
    { name: 'residue', least: -6, most: 0, format: power, isWhole: true },
    SIZE,
  );
  const mark = (place, { traffic, residue }) =>
    residue === 0
      ? ''
      : `<path class="dot" transform="translate(${x(traffic)} ${y(Math.log10(residue))})" d="${shapeOf(place)}"/>`;
  const all = [pull.map(({ published }) => published), pull].map((figures, place) => {
    return `<g class="rule${place}">${figures.map((each) => mark(place, each)).join('')}</g>`;
  });
  return axes + all.join('') + keys(['Demers et al. 1987', 'measured']);
}

function drawInDegrees(inDegrees) {
  const { x, y, axes } = createPlot(
    { name: 'active views', most: 7, isWhole: true, shift: 0.5 },
    { name: 'nodes', most: inDegrees.length },
    SIZE,
  );
  const bars = Array.from({ length: 7 }, (_, degree) => {
    const top = y(inDegrees.filter((each) => each === degree).length);
    return `<rect class="bar" x="${x(degree) + 4}" width="${x(1) - x(0) - 8}" y="${top}" height="${y(0) - top}"/>`;
  });
  return axes + bars.join('');
}

function drawVariance(curves) {
  const rounds = curves[0].map((_, round) => round);
  const measured = rounds.map((round) =>
    curves.reduce((sum, curve) => sum + Math.log10(curve[round].variance) / curves.length, 0),
  );
  const published = rounds.map((round) => measured[0] + round * Math.log10(0.495));
  const { x, y, axes } = createPlot(
    { name: 'rounds', most: rounds.length - 1 },
    { name: 'variance', least: Math.min(...published, ...measured), most: 3, format: power, isWhole: true },
    SIZE,
  );
  const lines = [published, measured].map((values, place) => line(place, rounds, values, { x, y }));
  return axes + lines.join('') + keys(['0.495 in each round', 'measured']);
}

/** In steps of 4, as 3,000 nodes are few. */
function drawSampling(sampling) {
  const degrees = Array.from({ length: 20 }, (_, step) => 4 * step);
  const shares = sampling.map(({ inDegrees }) =>
    degrees.map((from) => inDegrees.filter((each) => each >= from && each < from + 4).length / inDegrees.length),
  );
  const all = [
    degrees.map((from) => [0, 1, 2, 3].reduce((sum, more) => sum + inRandomGraph(from + more), 0)),
    ...shares,
  ];
  const { x, y, axes } = createPlot(
    { name: 'views', most: 80 },
    { name: 'share of the nodes', most: Math.max(...all.flat()) },
    SIZE,
  );
  const lines = all.map((values, place) =>
    line(
      place,
      degrees.map((from) => from + 1.5),
      values,
      { x, y },
    ),
  );
  return axes + lines.join('') + keys(['random graph', ...sampling.map(({ name }) => name)]);
}

/** The share of nodes that are chosen so often where each of 1,000 chooses 30: a binomial distribution. */
function inRandomGraph(degree) {
  let share = (1 - 30 / 999) ** 999;
  for (let each = 1; each <= degree; each++) share *= (((999 - each + 1) / each) * 30) / (999 - 30);
  return share;
}

function line(place, across, up, { x, y }) {
  const points = up.map((value, at) => `${x(across[at]).toFixed(1)},${y(value).toFixed(1)}`);
  return `<g class="rule${place}"><path class="trend" d="M${points.join('L')}"/></g>`;
}

function keys(names) {
  const marks = names.map((name, place) => {
    const top = 24 + 16 * place;
    return `<g class="rule${place}"><path class="trend" d="M${SIZE.width - 160},${top}h14"/><path class="dot" transform="translate(${SIZE.width - 153} ${top})" d="${shapeOf(place)}"/></g><text class="tick" x="${SIZE.width - 140}" y="${top + 4}">${name}</text>`;
  });
  return marks.join('');
}
