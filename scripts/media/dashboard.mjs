// Draws docs/media/dashboard.svg. Runs five nodes, disconnects one of them temporarily, and plots the Prometheus
// queries of selected panels from examples/monitoring/dashboard.json.
//
// Takes three minutes and requires Prometheus (Debian package `prometheus`).
import { spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import * as Plot from '@observablehq/plot';
import { freePorts } from '../lib/free-ports.mjs';
import { importTypeScript } from '../lib/import-typescript.mjs';
import { describeMissingTool } from '../lib/tools.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
if (spawnSync('prometheus', ['--version']).status !== 0) {
  console.error(`dashboard: ${describeMissingTool('Prometheus', '--no-install-recommends prometheus')}`);
  process.exit(1);
}

const PANELS = [
  'Missing rumors',
  'Messages accepted per second',
  'Time since last datagram',
  'Datagrams sent per second, by kind',
  'Copies received per rumor',
  'Retransmissions and errors per second',
  'RPC latency (p99)',
  'Memory',
  'CPU',
];
/**
 * Duration of each phase, in seconds. The `start` phase is not plotted, because Prometheus needs several samples before
 * it can compute a rate.
 */
const PHASES = { start: 15, before: 40, cut: 40, after: 60 };
const MESSAGES_PER_SECOND = 50;

/** Size and margins of a panel, in pixels. */
const PANEL_LAYOUT = { width: 300, height: 182, marginLeft: 56, marginRight: 12, marginTop: 50, marginBottom: 12 };
const COLUMNS = 3;
const SERIES_COLORS = ['accent', 'source', 'packet-file', 'packet-private', 'packet-search', 'warn', 'text'];

const directory = mkdtempSync(join(tmpdir(), 'peerster-dashboard-'));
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
  const panels = await Promise.all(PANELS.map((title) => queryPanel(url, title, range)));
  writeFileSync('docs/media/dashboard.svg', await draw(panels, range, [cutAt, cutAt + PHASES.cut]));
  console.log('docs/media/dashboard.svg');
} catch (error) {
  console.error(`dashboard: ${error.stack}`);
  process.exitCode = 1;
} finally {
  for (const child of children) child.kill();
  await Promise.all(children.map((child) => child.exitCode ?? once(child, 'exit')));
  rmSync(directory, { recursive: true, force: true });
  process.exit();
}

/**
 * Opens a UDP relay that connects the last node to the other nodes. While `isCut` is true, the relay drops all packets.
 */
async function openRelay() {
  /** @type {{ isCut: boolean, sides: { address: string, port: number | undefined }[] }} */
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

/** Starts four fully connected nodes, and a fifth node that is reachable only through the relay. */
async function startNodes(relay) {
  const nodes = [];
  for (const name of ['n1', 'n2', 'n3', 'n4', 'n5']) {
    const peers = name === 'n5' ? [relay.sides[1].address] : nodes.map(({ gossipAddress }) => gossipAddress);
    if (name === 'n4') peers.push(relay.sides[0].address);
    const flags = [
      `--name=${name}`,
      '--ui-port=0',
      '--gui-port=0',
      '--gossip-addr=127.0.0.1:0',
      '--metrics=0',
      '--output=none',
      '--ready',
    ];
    const child = spawn(process.execPath, ['dist/peerster.cjs', 'node', ...flags, `--peers=${peers.join(',')}`], {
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
    ({ name, metricsUrl }) => `{ targets: ['${new URL(metricsUrl).host}'], labels: { instance: ${name} } }`,
  );
  const job = `{ job_name: peerster, static_configs: [${targets}] }`;
  writeFileSync(join(directory, 'prometheus.yml'), `global: { scrape_interval: 1s }\nscrape_configs: [${job}]\n`);
  const [port] = await freePorts(1);
  const flags = [
    `--config.file=${directory}/prometheus.yml`,
    `--storage.tsdb.path=${directory}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  children.push(spawn('prometheus', [...flags, '--log.level=error'], { stdio: ['ignore', 'inherit', 'inherit'] }));
  return `http://127.0.0.1:${port}`;
}

/** Publishes messages on the nodes in round-robin order. Returns a function that stops publishing. */
function publish(nodes) {
  let count = 0;
  const send = () => {
    const { webUrl } = nodes[count % nodes.length];
    const body = JSON.stringify({ text: `message ${count++}` });
    void fetch(`${webUrl}/peerster.v1.NodeService/SendMessage`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
  };
  const timer = setInterval(send, 1_000 / MESSAGES_PER_SECOND);
  return () => clearInterval(timer);
}

/**
 * Runs a dashboard panel's queries against Prometheus, as Grafana would, and returns the time series that are not all
 * zero.
 */
async function queryPanel(url, title, { start, end }) {
  const dashboard = JSON.parse(readFileSync('examples/monitoring/dashboard.json', 'utf8'));
  const { targets, fieldConfig } = dashboard.panels.find((panel) => panel.title === title);
  const series = [];
  for (const { expr, legendFormat } of targets) {
    // Shorten the dashboard's time windows to fit this short run.
    const query = expr.replaceAll('$__rate_interval', '5s').replaceAll('$job', '.*').replace('offset 1m', 'offset 3s');
    const parameters = new URLSearchParams({ query, start, end, step: '1' });
    const response = await fetch(`${url}/api/v1/query_range?${parameters.toString()}`);
    const { data, error } = JSON.parse(await response.text());
    if (error !== undefined) throw new Error(`${title}: ${error}`);
    for (const { metric, values } of data.result)
      series.push({
        name: legendFormat.replace(/\{\{(\w+)\}\}/, (_, label) => metric[label]),
        values: values.map(([at, value]) => [at, Number(value)]),
      });
  }
  if (series.length === 0) throw new Error(`${title}: Prometheus returned no data for this panel`);
  return {
    title,
    unit: fieldConfig.defaults.unit,
    series: series.filter(({ values }) => values.some(([, value]) => value > 0)),
  };
}

async function draw(panels, range, cut) {
  /** @type {typeof import('./charts.js')} */
  const charts = await importTypeScript('scripts/media/charts.ts');
  return charts.composeFigure(
    `Five nodes, ${MESSAGES_PER_SECOND} messages per second. Node n5 is disconnected during the shaded period.`,
    panels.map((panel) => drawPanel(panel, range, cut, charts)),
    COLUMNS,
  );
}

function drawPanel({ title, unit, series }, { start, end }, [cutStart, cutEnd], charts) {
  const colorOf = (index) => charts.color(SERIES_COLORS[index % SERIES_COLORS.length]);
  const corner = /** @type {const} */ ({ frameAnchor: 'top-left', dx: 12 - PANEL_LAYOUT.marginLeft });
  let rowWidth = 0;
  let dy = -27;
  const legend = series.map(({ name }, index) => {
    const width = 6 * name.length + 8;
    if (rowWidth + width > PANEL_LAYOUT.width - PANEL_LAYOUT.marginRight) {
      rowWidth = 0;
      dy += 12;
    }
    const dx = corner.dx + rowWidth;
    rowWidth += width;
    return Plot.text([name], { ...corner, dx, dy, fontSize: 10, fill: colorOf(index) });
  });
  return charts.renderChart(title, {
    ...PANEL_LAYOUT,
    x: { axis: null, domain: [start, end] },
    y: { label: null, zero: true, insetTop: 6, ticks: 3, tickFormat: (value) => formatValue(value, unit) },
    marks: [
      Plot.rect([0], { x1: cutStart, x2: cutEnd, fill: charts.color('accent'), fillOpacity: 0.15 }),
      series.map(({ values }, index) => Plot.line(values, { stroke: colorOf(index) })),
      Plot.text([title], { ...corner, dy: -44, fontWeight: 600 }),
      legend,
    ],
  });
}

function formatValue(value, unit) {
  if (unit === 'bytes') return `${value / 1e6} MB`;
  if (unit === 'percentunit') return `${Math.round(value * 100)}%`;
  if (unit !== 's') return String(value);
  return value > 0 && value < 1 ? `${Math.round(value * 1e4) / 10} ms` : `${value} s`;
}
