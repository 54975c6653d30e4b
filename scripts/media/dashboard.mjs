// Draws docs/media/dashboard.svg: panels of examples/monitoring/dashboard.json as Prometheus fills them while five nodes gossip and one of them is cut
// off for a while. Takes three minutes. Needs Prometheus: Debian's package `prometheus`.
import { spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lib/free-ports.mjs';
import { loadCharts, toPicture } from './pictures.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
if (spawnSync('prometheus', ['--version']).status !== 0) {
  console.error(
    'dashboard: there is no program "prometheus"; install it, on Debian: apt-get install --no-install-recommends prometheus',
  );
  process.exit(1);
}

const PANELS = [
  'Rumors that a node lacks',
  'Messages accepted per second',
  'Seconds since a peer was heard',
  'Datagrams sent per second, by kind',
  'Copies of each rumor that come',
  'Lost and repeated datagrams per second',
  'Duration of calls, 99 of 100',
  'Memory',
  'Processor',
];
/** Seconds: before the cut, of the cut, and after it. Rates need a few seconds of data first. */
const PHASES = { start: 15, before: 40, cut: 40, after: 60 };
const MESSAGES_PER_SECOND = 50;

const folder = mkdtempSync(join(tmpdir(), 'peerster-dashboard-'));
const children = [];
try {
  const relay = await openRelay();
  const nodes = await startNodes(relay);
  const url = await startPrometheus(nodes);
  const stopLoad = publish(nodes);
  await sleep((PHASES.start + PHASES.before) * 1_000);
  const cutAt = Date.now() / 1_000;
  relay.isCut = true;
  await sleep(PHASES.cut * 1_000);
  relay.isCut = false;
  await sleep(PHASES.after * 1_000);
  stopLoad();
  const range = { start: cutAt - PHASES.before, end: cutAt + PHASES.cut + PHASES.after };
  const panels = await Promise.all(PANELS.map((title) => fillPanel(url, title, range)));
  writeFileSync('docs/media/dashboard.svg', await draw(panels, range, [cutAt, cutAt + PHASES.cut]));
  console.log('docs/media/dashboard.svg');
} catch (error) {
  console.error(`dashboard: ${error.stack}`);
  process.exitCode = 1;
} finally {
  for (const child of children) child.kill();
  await Promise.all(children.map((child) => child.exitCode ?? once(child, 'exit')));
  rmSync(folder, { recursive: true, force: true });
  process.exit();
}

/** The link of the last node: what comes at either side leaves at the other. */
async function openRelay() {
  const relay = { isCut: false, sides: [] };
  const sockets = await Promise.all(
    [0, 1].map(async () => {
      const socket = createSocket('udp4').bind(0, '127.0.0.1');
      await once(socket, 'listening');
      return socket;
    }),
  );
  relay.sides = sockets.map((socket) => ({ address: `127.0.0.1:${socket.address().port}`, port: undefined }));
  for (const side of [0, 1])
    sockets[side].on('message', (bytes, { port }) => {
      relay.sides[side].port = port;
      const to = relay.sides[1 - side].port;
      if (!relay.isCut && to !== undefined) sockets[1 - side].send(bytes, to, '127.0.0.1');
    });
  return relay;
}

/** Four nodes that know one another, and a fifth behind the relay. */
async function startNodes(relay) {
  const nodes = [];
  for (const name of ['n1', 'n2', 'n3', 'n4', 'n5']) {
    const peers = name === 'n5' ? [relay.sides[1].address] : nodes.map(({ gossipAddress }) => gossipAddress);
    if (name === 'n4') peers.push(relay.sides[0].address);
    const flags = [
      `-name=${name}`,
      '-UIPort=0',
      '-GUIPort=0',
      '-gossipAddr=127.0.0.1:0',
      '-metrics=0',
      '-output=none',
      '-ready',
    ];
    const child = spawn(process.execPath, ['dist/peerster.cjs', 'node', ...flags, `-peers=${peers}`], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    const [line] = await once(createInterface({ input: child.stdout }), 'line');
    nodes.push(JSON.parse(line));
  }
  return nodes;
}

async function startPrometheus(nodes) {
  const targets = nodes.map(
    ({ name, metrics }) => `{ targets: ['${new URL(metrics).host}'], labels: { instance: ${name} } }`,
  );
  const job = `{ job_name: peerster, static_configs: [${targets}] }`;
  writeFileSync(join(folder, 'prometheus.yml'), `global: { scrape_interval: 1s }\nscrape_configs: [${job}]\n`);
  const [port] = await freePorts(1);
  const flags = [
    `--config.file=${folder}/prometheus.yml`,
    `--storage.tsdb.path=${folder}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  children.push(spawn('prometheus', [...flags, '--log.level=error'], { stdio: ['ignore', 'inherit', 'inherit'] }));
  return `http://127.0.0.1:${port}`;
}

/** Publishes texts at all nodes in turn. Returns the way to stop. */
function publish(nodes) {
  let count = 0;
  const send = () => {
    const { page } = nodes[count % nodes.length];
    const body = JSON.stringify({ text: `message ${count++}` });
    void fetch(`${page}/peerster.v1.NodeService/SendMessage`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
  };
  const timer = setInterval(send, 1_000 / MESSAGES_PER_SECOND);
  return () => clearInterval(timer);
}

/** The series of a panel, as Grafana would ask for them. */
async function fillPanel(url, title, { start, end }) {
  const dashboard = JSON.parse(readFileSync('examples/monitoring/dashboard.json', 'utf8'));
  const { targets, fieldConfig } = dashboard.panels.find((panel) => panel.title === title);
  const series = [];
  for (const { expr, legendFormat } of targets) {
    // The minute by which nodes may be behind is shorter here, as everything is.
    const query = expr.replaceAll('$__rate_interval', '5s').replaceAll('$job', '.*').replace('offset 1m', 'offset 3s');
    const answer = await fetch(`${url}/api/v1/query_range?${new URLSearchParams({ query, start, end, step: 1 })}`);
    const { data, error } = await answer.json();
    if (error !== undefined) throw new Error(`${title}: ${error}`);
    for (const { metric, values } of data.result)
      series.push({
        name: legendFormat.replace(/\{\{(\w+)\}\}/, (_, label) => metric[label]),
        values: values.map(([at, value]) => [at, Number(value)]),
      });
  }
  if (series.length === 0) throw new Error(`${title}: Prometheus has nothing for it`);
  return {
    title,
    unit: fieldConfig.defaults.unit,
    series: series.filter(({ values }) => values.some(([, value]) => value > 0)),
  };
}

/** Pixels of a panel, and panels side by side. */
const [WIDTH, HEIGHT, COLUMNS] = [300, 176, 3];
const COLOURS = ['ink', 'warm', 'leaf', 'plum', 'rose', 'sand'];

async function draw(panels, range, cut) {
  const charts = await loadCharts('charts/plot', 'html/page', 'format');
  const drawn = panels.map((panel, at) => {
    const place = `translate(${(at % COLUMNS) * WIDTH} ${Math.floor(at / COLUMNS) * HEIGHT})`;
    return `<g transform="${place}">${drawPanel(panel, range, cut, charts)}</g>`;
  });
  const chart = charts.svgPicture(
    COLUMNS * WIDTH,
    Math.ceil(panels.length / COLUMNS) * HEIGHT,
    'Panels of the dashboard',
    drawn.join(''),
  );
  const looks = COLOURS.map(
    (colour) => `.${colour}{stroke:var(--${colour});stroke-width:1.5;fill:none}\n.of-${colour}{fill:var(--${colour})}`,
  );
  const classes = ['tick', 'axis', 'grid', 'late', ...COLOURS.flatMap((colour) => [colour, `of-${colour}`])];
  const style = `${charts.STYLE}\n.late{fill:var(--late)}\n${looks.join('\n')}\n`;
  return toPicture(
    chart,
    `Five nodes, ${MESSAGES_PER_SECOND} messages a second. In the shaded time n5 is cut off.`,
    style,
    classes,
  );
}

function drawPanel({ title, unit, series }, { start, end }, cut, { createScale, escapeMarkup }) {
  const x = (time) => Math.round(50 + ((WIDTH - 62) * (time - start)) / (end - start));
  const finite = series.map(({ name, values }) => ({
    name,
    points: values.filter(([, value]) => Number.isFinite(value)),
  }));
  const y = createScale(
    1.05 * Math.max(...finite.flatMap(({ points }) => points.map(([, value]) => value))),
    HEIGHT - 12,
    44,
  );
  const height = (value) => y(value).toFixed(1);
  const names = finite
    .slice(0, 5)
    .map(({ name }, at) => `<tspan class="of-${colourOf(at)}">${escapeMarkup(name)} </tspan>`);
  return [
    `<text class="axis" x="12" y="16" style="font-weight:600">${escapeMarkup(title)}</text><text x="12" y="31" style="font-size:10px">${names.join('')}</text>`,
    `<rect class="late" x="${x(cut[0])}" y="38" width="${x(cut[1]) - x(cut[0])}" height="${HEIGHT - 50}"/>`,
    ...y.ticks(3).map((value) => {
      const label = `<text class="tick" text-anchor="end" x="45" y="${height(value)}" dy="4">${formatValue(value, unit)}</text>`;
      return `<path class="grid" d="M50,${height(value)}H${WIDTH - 12}"/>${label}`;
    }),
    ...finite.map(
      ({ points }, at) =>
        `<path class="${colourOf(at)}" d="M${points.map(([time, value]) => `${x(time)},${height(value)}`).join('L')}"/>`,
    ),
  ].join('');
}

function colourOf(series) {
  return COLOURS[series % COLOURS.length];
}

function formatValue(value, unit) {
  if (unit === 'bytes') return `${value / 1e6} MB`;
  if (unit === 'percentunit') return `${Math.round(value * 100)} %`;
  if (unit !== 's') return String(value);
  return value > 0 && value < 1 ? `${Math.round(value * 1e4) / 10} ms` : `${value} s`;
}
