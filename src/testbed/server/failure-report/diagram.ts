// Draws a trace as a Lamport diagram in a self-contained SVG document.
//
// Each node is a vertical line, and time runs downward. The vertical axis is not to scale: every event gets the room
// that its label needs, and never lies above an earlier event. All lengths are in pixels.

import { escapeControls, escapeMarkup } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';
import { formatSeconds } from '../../checker/format.js';
import { stateAfter } from './message-fates.js';
import type { SentMessage } from './message-index.js';
import type { Send } from './message-sample.js';
import { shorten, summarizePreview } from './preview.js';
import type { Note, TracedDelivery, TraceEvent } from './trace.js';
import { describeEvent, formatMessageNumber, type TraceView } from './trace-text.js';

/** Maximum number of nodes in a diagram. Of a larger network, the diagram shows the nodes with the most events. */
const MAX_COLUMNS = 12;
const MAX_LABEL_LENGTH = 44;
/** Maximum number of visible rows of the test's error, and of its characters on hover. */
const MAX_ERROR_ROWS = 8;
const MAX_ERROR_LENGTH = 4_000;
/** The width of a character of the monospaced font. */
const CHARACTER_WIDTH = 7;
const MIN_COLUMN_WIDTH = 190;
const MIN_WIDTH = 720;
/** The space left of the first node, for times and for the bars of faults. */
const MARGIN = 136;
const TIME_X = 68;
const ROW_HEIGHT = 15;
/** The distance after which the names of nodes and faults are repeated. */
const REPEAT_DISTANCE = 640;
/** Number of lanes in the margin, each of which shows one active fault as a bar. */
const FAULT_LANES = 3;
/** Minimum duration of a wait that gets a label, in milliseconds. */
const LONG_WAIT_MS = 50;
/** The colors of the nodes and of the messages that they send. */
const COLORS = ['#0969da', '#1a7f37', '#8250df', '#bc4c00', '#087990', '#bf3989'];

const STYLE = `text{font:11px ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;fill:#1f2328;white-space:pre}
.labels text{paint-order:stroke;stroke:#fff;stroke-width:3px;stroke-linejoin:round}
path{fill:none;stroke-width:1.2}g:hover>path{stroke-width:3}
.title{font:600 14px system-ui,sans-serif}.small{font:11px system-ui,sans-serif;fill:#59636e}
.name{font-weight:700;fill:#fff;text-anchor:middle}.time{fill:#59636e;text-anchor:end}.dim{fill:#6e7781}
.line{stroke:#afb8c1;stroke-width:2}.repeat{stroke-dasharray:3 3}.cross{stroke:#cf222e;stroke-width:1.8}
.labels .log{stroke:none;fill:#3d444d;font-style:italic}.alert{fill:#cf222e;font-weight:700}.note{fill:#eaeef2}
.failure{fill:#ffebe9}.labels .error{stroke:none;fill:#a40e26}
.down{fill:#57606a}.paused{fill:#d4a72c}.wait{fill:#80ccff}.app{fill:#fff;stroke:#57606a}
.band{fill:#d4a72c;fill-opacity:.11}.bar{fill:#fae17d}.fault{fill:#7d4e00;font-weight:700}.edge{stroke:#d4a72c}
${COLORS.map((color, index) => `.c${index}{stroke:${color};marker-end:url(#a${index})}`).join('')}`;

/** A period that has begun on the diagram and has not ended yet. */
interface Period {
  readonly y: number;
  readonly at: number;
  readonly text: string;
}

interface Column {
  readonly name: string;
  readonly x: number;
  /** Index in `COLORS`. */
  readonly color: number;
  /** The positions of the latest event and of the latest label. */
  y: number;
  labelY: number;
  outage?: (Period & { readonly state: string }) | undefined;
  wait?: Period | undefined;
}

export function renderDiagram(view: TraceView, testError: string): string {
  return new Diagram(view).render(testError);
}

class Diagram {
  private readonly names: readonly string[];
  private readonly columns: Map<string, Column>;
  private readonly width: number;
  /** The SVG elements, from back to front. */
  private readonly layers = {
    bands: [] as string[],
    periods: [] as string[],
    arrows: [] as string[],
    labels: [] as string[],
  };
  private readonly sends = new Map<SentMessage, { readonly from: Column; readonly y: number }>();
  /** The active faults, by their description. */
  private readonly faults = new Map<string, Period & { readonly lane: number }>();
  /** The entries of the legend that the diagram needs. */
  private readonly symbols = new Set<keyof typeof LEGEND>();
  /** The position and the time of the latest event, time label and row of names. */
  private latest = { y: 0, at: 0 };
  private latestTime = { y: 0, text: '' };
  private namesY = 0;

  constructor(private readonly view: TraceView) {
    const names = (this.names = chooseNodes(view));
    const longest = view.events.reduce((max, event) => Math.max(max, this.labelOf(event).length), 0);
    const columnWidth = Math.max(MIN_COLUMN_WIDTH, Math.ceil(longest * CHARACTER_WIDTH) + 16);
    this.width = Math.max(MIN_WIDTH, MARGIN + names.length * columnWidth);
    this.columns = new Map(
      names.map((name, at) => [
        name,
        { name, x: MARGIN + at * columnWidth, color: at % COLORS.length, y: 0, labelY: 0 },
      ]),
    );
  }

  render(testError: string): string {
    const { view, layers, width, columns } = this;
    this.drawNames(0);
    for (const event of view.events) this.draw(event);
    const end = this.placeAcross(view.end.at);
    for (const text of this.faults.keys()) this.endFault(text, end);
    for (const column of columns.values()) this.endPeriods(column, end);
    this.drawAcross(end, 'cross', 'alert', view.end.text);
    const bottom = this.drawError(end, testError);
    const hidden = view.names.length - columns.size;
    const notes = [
      `Time runs downward, not to scale. Hover for details. ${view.completeness.split(' (', 1)[0]?.replace(/\.?$/, '.')}`,
      ...(hidden === 0 ? [] : [`Only the ${columns.size} most active of ${view.names.length} nodes are shown.`]),
    ];
    const legend = drawLegend(this.symbols, 46 + notes.length * ROW_HEIGHT, width);
    const top = legend.y + 28;
    const height = top + bottom + 16;
    const markers = COLORS.map(
      (color, index) =>
        `<marker id="a${index}" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8" markerUnits="userSpaceOnUse" orient="auto"><polygon points="0,1 8,4 0,7" fill="${color}"/></marker>`,
    );
    return [
      `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
      `<style>${STYLE}</style><defs>${markers.join('')}</defs>`,
      `<rect width="${width}" height="${height}" rx="6" fill="#fff"/>`,
      text(16, 24, 'title', `Trace of ${formatCount(view.names.length, 'node')} with seed ${view.seed}`),
      ...notes.map((note, row) => titled(view.completeness, text(16, 42 + row * ROW_HEIGHT, 'small', note))),
      legend.markup,
      `<g transform="translate(0 ${top})">`,
      layers.bands.join('\n'),
      ...Array.from(columns.values(), ({ x }) => `<path class="line" d="M${x} 0V${end}"/>`),
      layers.periods.join('\n'),
      layers.arrows.join('\n'),
      `<g class="labels">${layers.labels.join('\n')}</g></g></svg>\n`,
    ].join('\n');
  }

  private draw(event: TraceEvent): void {
    if (this.latest.y - this.namesY > REPEAT_DISTANCE) this.drawNames(this.latest.y + 2 * ROW_HEIGHT);
    const column = this.columns.get(event.node);
    if (event.node === '') this.drawGlobalNote(event as Note);
    else if (column === undefined) return;
    else if (event.kind === 'send') this.drawSend(event, column);
    else if ('message' in event) this.drawDelivery(event, column);
    else this.drawNote(event, column);
  }

  /** Returns the text next to the line of the event's node, which may be empty. */
  private labelOf(event: TraceEvent): string {
    if (event.node === '' || event.kind === 'app' || event.kind === 'wait') return '';
    if (!('message' in event)) return shorten(escapeControls(event.text), MAX_LABEL_LENGTH);
    const { message } = event;
    if (event.kind !== 'send') return '';
    // The arrow of a delivered message shows its destination.
    const hasArrow = this.names.includes(message.destination) && !this.view.losses.has(message);
    const destination = hasArrow || message.destination === '' ? '' : `→${shorten(message.destination, 12)} `;
    const prefix = `${formatMessageNumber(message)} ${destination}`;
    const content = escapeControls(`${message.topic && `[${message.topic}] `}${summarizePreview(message.payload)}`);
    return prefix + abbreviate(content, MAX_LABEL_LENGTH - prefix.length);
  }

  private drawSend(send: Send, from: Column): void {
    const { message } = send;
    const y = this.place(send.at, from, true);
    const title = this.titleOf(send);
    this.sends.set(message, { from, y });
    const label = text(from.x + 8, y - 3, '', this.labelOf(send)).replace(/>(#\S+)/, '><tspan class="dim">$1</tspan>');
    const dot = `<circle cx="${from.x}" cy="${y}" r="2.5" fill="${COLORS[from.color]}"/>`;
    this.layers.labels.push(titled(title, dot + label));
    const loss = this.view.losses.get(message);
    if (loss === undefined) return;
    this.symbols.add(loss.isFinal ? 'lost' : 'pending');
    for (const side of new Set(loss.nodes.map((node) => ((this.columns.get(node)?.x ?? 0) > from.x ? 1 : -1))))
      this.layers.arrows.push(titled(loss.text, drawStub(from.x, y, side, from.color, loss.isFinal)));
    from.labelY += 8; // The stub needs room below the label.
  }

  private drawDelivery(delivery: TracedDelivery, to: Column): void {
    const { message, at, repeat } = delivery;
    const send = this.sends.get(message);
    if (send?.from === to) return;
    const y = this.place(at, to, false, send === undefined ? 0 : send.y + ROW_HEIGHT);
    // If the send is not shown, the arrow comes from nowhere.
    const start = send === undefined ? `${to.x - 24} ${y - 6}` : `${send.from.x} ${send.y}`;
    this.symbols.add(repeat === undefined ? 'message' : 'repeat');
    const style = `c${(send?.from ?? to).color}${repeat === undefined ? '' : ' repeat'}`;
    this.layers.arrows.push(titled(this.titleOf(delivery), `<path class="${style}" d="M${start}L${to.x} ${y}"/>`));
  }

  private drawNote(note: Note, column: Column): void {
    const { kind, at } = note;
    const isShortWait = kind === 'resume' && at - (column.wait?.at ?? at) < LONG_WAIT_MS;
    const label = isShortWait ? '' : this.labelOf(note);
    const y = this.place(at, column, label !== '');
    const title = this.titleOf(note);
    if (kind === 'resume') this.endWait(column, y);
    else if (kind === 'wait') column.wait = { y, at, text: title };
    else if (kind === 'node') {
      const state = stateAfter(note.text);
      if (state === 'down') this.endWait(column, y);
      this.endOutage(column, y);
      if (state !== 'up') column.outage = { y, at, text: title, state };
    } else if (kind === 'app' && note.text === 'started') {
      this.symbols.add('app');
      this.layers.labels.push(titled(title, rect(column.x - 3, y - 3, 6, 6, 'app')));
    }
    if (label === '') return;
    if (kind === 'log') this.symbols.add('log');
    const style = kind === 'log' ? 'log' : kind === 'node' || kind === 'error' ? 'alert' : 'dim';
    const box =
      kind === 'log' ? rect(column.x + 5, y - 13, Math.ceil(label.length * CHARACTER_WIDTH) + 6, 14, 'note') : '';
    this.layers.labels.push(titled(title, box + text(column.x + 8, y - 3, style, label)));
  }

  private drawGlobalNote({ kind, at, text: description }: Note): void {
    if (kind === 'wait' || kind === 'resume') return;
    const y = this.placeAcross(at);
    if (kind === 'log') return this.drawAcross(y, undefined, 'log', description);
    if (kind === 'error') return this.drawAcross(y, undefined, 'alert', description);
    const label = kind === 'link' ? description : description.slice(description.indexOf(': ') + 2);
    const healed = this.faults.size > 1 ? `healed: ${label}` : 'healed';
    this.drawAcross(y, 'edge', 'fault', kind === 'heal' ? healed : label);
    if (kind === 'heal') this.endFault(description, y);
    if (kind !== 'fault') return;
    const taken = new Set(Array.from(this.faults.values(), ({ lane }) => lane));
    let lane = 0;
    while (lane < FAULT_LANES && taken.has(lane)) lane++;
    this.faults.set(description, { y, at, text: label, lane });
  }

  private drawAcross(y: number, lineStyle: string | undefined, textStyle: string, description: string): void {
    const label = shorten(escapeControls(description), Math.floor((this.width - MARGIN - 24) / CHARACTER_WIDTH));
    if (lineStyle !== undefined)
      this.layers.periods.push(`<path class="${lineStyle}" d="M${TIME_X + 6} ${y}H${this.width - 8}"/>`);
    this.layers.labels.push(titled(description, text(MARGIN + 8, y - 4, textStyle, label)));
  }

  /** Draws the test's error below the position `y`, and returns the position of its lower edge. */
  private drawError(y: number, error: string): number {
    const plain = error.replace(/\p{Cc}\[[\d;]*m/gu, '').replaceAll('\t', '  '); // Test runners color their errors.
    const lines = shorten(plain.trim(), MAX_ERROR_LENGTH).split(/\r?\n/).map(escapeControls);
    const width = this.width - TIME_X - 14;
    const length = Math.floor((width - 16) / CHARACTER_WIDTH);
    const rows = lines.flatMap((line) => line.match(new RegExp(`.{1,${length}}(?: |$)|.{${length}}`, 'gu')) ?? []);
    if (rows.length === 0) return y;
    if (rows.length > MAX_ERROR_ROWS) rows.splice(MAX_ERROR_ROWS - 1, rows.length, '… (hover for more)');
    const height = rows.length * ROW_HEIGHT + 10;
    const labels = rows.map((row, index) => text(TIME_X + 14, y + 2 + (index + 1) * ROW_HEIGHT, 'error', row));
    this.layers.labels.push(titled(lines, rect(TIME_X + 6, y + 1, width, height, 'failure') + labels.join('')));
    return y + height;
  }

  private drawNames(y: number): void {
    for (const column of this.columns.values()) {
      const name = shorten(escapeControls(column.name), 12);
      const half = Math.ceil((name.length * CHARACTER_WIDTH) / 2) + 10;
      const box = `<rect x="${column.x - half}" y="${y - 10}" width="${2 * half}" height="20" rx="10" fill="${COLORS[column.color]}"/>`;
      const label = text(column.x, y + 4, 'name', name);
      this.layers.arrows.push(titled(column.name, box + label));
      column.y = column.labelY = y + 12;
    }
    this.namesY = y;
    this.latest.y = y + 12;
  }

  private endFault(description: string, end: number): void {
    const fault = this.faults.get(description);
    if (fault === undefined) return;
    this.faults.delete(description);
    const { y, lane } = fault;
    if (lane === FAULT_LANES) return;
    this.symbols.add('fault');
    const x = TIME_X + 6 + lane * 14;
    const parts = [rect(x, y, 13, end - y, 'bar')];
    // Repeat the fault's label along its bar, because in a tall diagram the first label is often out of sight.
    for (let top = y + REPEAT_DISTANCE / 2; top < end - 80; top += REPEAT_DISTANCE) {
      const label = shorten(fault.text, Math.floor(Math.min(end - top, REPEAT_DISTANCE - 40) / CHARACTER_WIDTH));
      parts.push(`<g transform="translate(${x + 3} ${top}) rotate(90)">${text(0, 0, 'fault', label)}</g>`);
    }
    this.layers.bands.push(rect(TIME_X + 6, y, this.width - TIME_X - 14, end - y, 'band'));
    this.layers.periods.push(titled(description, parts.join('')));
  }

  private endPeriods(column: Column, y: number): void {
    this.endOutage(column, y);
    this.endWait(column, y);
  }

  private endOutage(column: Column, y: number): void {
    if (column.outage !== undefined)
      this.drawPeriod(column, column.outage, y, column.outage.state as 'down' | 'paused');
    column.outage = undefined;
  }

  private endWait(column: Column, y: number): void {
    if (column.wait !== undefined) this.drawPeriod(column, column.wait, y, 'wait');
    column.wait = undefined;
  }

  private drawPeriod({ x }: Column, period: Period, end: number, style: 'down' | 'paused' | 'wait'): void {
    this.symbols.add(style);
    this.layers.periods.push(titled(period.text, rect(x - 4, period.y, 8, end - period.y, style)));
  }

  /** Returns the position of the next event of a node. */
  private place(at: number, column: Column, hasLabel: boolean, minY = 0): number {
    const y = this.advance(
      at,
      Math.max(minY, column.y + (hasLabel ? 12 : 4), hasLabel ? column.labelY + ROW_HEIGHT : 0),
    );
    column.y = y;
    if (hasLabel) column.labelY = y;
    return y;
  }

  /** Returns the position of an event whose label spans all nodes. */
  private placeAcross(at: number): number {
    const y = this.advance(at, this.latest.y + 26);
    for (const column of this.columns.values()) column.y = column.labelY = y + 3;
    return y;
  }

  /** Moves down to the next event, and labels its time if there is room. A longer pause takes slightly more room. */
  private advance(at: number, minY: number): number {
    const pause = at > this.latest.at ? Math.min(ROW_HEIGHT, 1 + Math.round((at - this.latest.at) / 10)) : 0;
    const y = Math.max(minY, this.latest.y + pause);
    this.latest = { y, at };
    const time = formatSeconds(at);
    if (time !== this.latestTime.text && y - this.latestTime.y >= ROW_HEIGHT - 2) {
      this.latestTime = { y, text: time };
      this.layers.bands.push(text(TIME_X, y + 3, 'time', time));
    }
    return y;
  }

  private titleOf(event: TraceEvent): string {
    const number = 'message' in event ? ` ${formatMessageNumber(event.message)}` : '';
    return `${formatSeconds(event.at)} ${event.node} ${event.kind}${number} ${describeEvent(event, this.view)}`;
  }
}

/** Shortens a payload for a label. Quotes and encoded data go first, because they say the least. */
function abbreviate(payload: string, maxLength: number): string {
  if (payload.length <= maxLength) return payload;
  return shorten(payload.replace(/"(\w+)":/g, '$1:').replace(/([\w+/]{4})[\w+/…]{16,}=*/g, '$1…'), maxLength);
}

/** Returns the nodes with the most events, in the order of the network. */
function chooseNodes({ names, events }: TraceView): readonly string[] {
  const counts = new Map<string, number>();
  for (const { node } of events) counts.set(node, (counts.get(node) ?? 0) + 1);
  const ranked = names.toSorted((a, b) => (counts.get(b) ?? 0) - (counts.get(a) ?? 0));
  const chosen = new Set(ranked.slice(0, MAX_COLUMNS));
  return names.filter((name) => chosen.has(name));
}

/** The description and the symbol of each entry of the legend. A symbol lies right of the origin. */
const LEGEND = {
  message: ['message', '<path class="c0" d="M0 0H24"/>'],
  repeat: ['duplicate or replay', '<path class="c0 repeat" d="M0 0H24"/>'],
  lost: ['never delivered', drawStub(0, -4, 1, 0, true)],
  pending: ['not yet delivered', drawStub(0, -4, 1, 0, false)],
  app: ['application starts', rect(16, -3, 6, 6, 'app')],
  log: ['log line', rect(0, -6, 24, 12, 'note')],
  wait: ['handler waits', rect(16, -7, 8, 14, 'wait')],
  paused: ['paused', rect(16, -7, 8, 14, 'paused')],
  down: ['down', rect(16, -7, 8, 14, 'down')],
  fault: ['fault', rect(0, -6, 24, 12, 'bar')],
} as const;

/** Returns the legend, and the position of its last row. */
function drawLegend(symbols: ReadonlySet<string>, top: number, width: number): { markup: string; y: number } {
  let [x, y, markup] = [16, top, ''];
  for (const [key, [description, symbol]] of Object.entries(LEGEND)) {
    if (!symbols.has(key)) continue;
    const length = 46 + description.length * 6;
    if (x + length > width) [x, y] = [16, y + 20];
    markup += `<g transform="translate(${x} ${y})">${symbol}${text(32, 4, 'small', description)}</g>`;
    x += length;
  }
  return { markup, y };
}

/** Draws the beginning of an arrow, which ends in a cross if the message is lost. `side` is 1 or -1. */
function drawStub(x: number, y: number, side: number, color: number, isLost: boolean): string {
  const line = `<path stroke="${COLORS[color]}" d="M${x} ${y}l${22 * side} 6"/>`;
  return isLost ? `${line}<path class="cross" d="M${x + 22 * side - 3} ${y + 3}l6 6m0 -6l-6 6"/>` : line;
}

function rect(x: number, y: number, width: number, height: number, style: string): string {
  return `<rect class="${style}" x="${x}" y="${y}" width="${width}" height="${height}"/>`;
}

function text(x: number, y: number, style: string, content: string): string {
  return `<text${style && ` class="${style}"`} x="${x}" y="${y}">${escapeXml(content)}</text>`;
}

/** Adds a tooltip with one or several lines. */
function titled(title: string | readonly string[], markup: string): string {
  return `<g><title>${[title].flat().map(escapeXml).join('\n')}</title>${markup}</g>`;
}

function escapeXml(content: string): string {
  return escapeMarkup(escapeControls(content));
}
