// The WebGL 2 scene of the network graph, drawn in three layers: links, nodes and packets.
//
// Node positions are stored in a texture, and vertices refer to nodes by index, so a layout change uploads only that
// texture. The shaders animate packets and rumor arrivals from a time uniform, so the CPU does no work per packet on
// each frame. Times are relative to an epoch because 32-bit floats cannot represent large times precisely.

import type { NodeLifecycleState } from '../model/changes.js';
import type { NetworkModel } from '../model/network-model.js';
import { FLOATS_PER_PACKET, PACKET_COLORS, type PacketTrace } from '../model/packet-trace.js';
import type { TrackedRumor } from '../model/rumors.js';
import type { RumorTextComparison } from '../session.js';
import type { Camera } from './camera.js';

/** Node diameter as a fraction of the node spacing, with limits in pixels. */
const NODE_SIZE = { fraction: 0.5, max: 30, min: 5 };

export function nodeSize({ spacingPixels }: Camera): number {
  return Math.max(NODE_SIZE.min, Math.min(NODE_SIZE.max, spacingPixels * NODE_SIZE.fraction));
}

/** Draws the links, nodes and packets of a network with WebGL. */
export class Scene {
  private readonly links: LinkLayer;
  private readonly nodes: NodeLayer;
  private readonly datagrams: DatagramLayer;
  private readonly reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

  /** Creates a scene on a canvas. Throws an Error if the browser does not support WebGL 2. */
  static create(canvas: HTMLCanvasElement, model: NetworkModel): Scene {
    const gl = canvas.getContext('webgl2', { antialias: true, premultipliedAlpha: false });
    if (gl === null) throw new Error('this browser does not support WebGL 2');
    return new Scene(gl, model);
  }

  private constructor(
    private readonly gl: WebGL2RenderingContext,
    model: NetworkModel,
  ) {
    this.links = new LinkLayer(gl);
    this.nodes = new NodeLayer(gl);
    this.datagrams = new DatagramLayer(gl, model.packets);
    gl.bindTexture(gl.TEXTURE_2D, gl.createTexture());
    for (const filter of [gl.TEXTURE_MIN_FILTER, gl.TEXTURE_MAG_FILTER])
      gl.texParameteri(gl.TEXTURE_2D, filter, gl.NEAREST);
    gl.enable(gl.BLEND);
    gl.blendFuncSeparate(gl.SRC_ALPHA, gl.ONE_MINUS_SRC_ALPHA, gl.ONE, gl.ONE_MINUS_SRC_ALPHA);
  }

  /** Uploads the interleaved x and y coordinates of the nodes to the position texture. */
  setPositions(positions: Float32Array): void {
    const { gl } = this;
    const rows = Math.max(1, Math.ceil(positions.length / 2 / TEXTURE_WIDTH));
    const data = new Float32Array(rows * TEXTURE_WIDTH * 2);
    data.set(positions);
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.RG32F, TEXTURE_WIDTH, rows, 0, gl.RG, gl.FLOAT, data);
  }

  setLinks(links: readonly LinkLayerEntry[]): void {
    this.links.set(links);
  }

  setNodes(nodes: NodeLayerData): void {
    this.nodes.set(nodes);
  }

  /** Whether all shader programs are ready. Throws an Error if a program failed to link. */
  get isReady(): boolean {
    return [this.links, this.nodes, this.datagrams].every(({ program }) => program.isReady);
  }

  draw(view: Pick<Frame, 'time' | 'rate' | 'theme' | 'hasFaintLinks'> & { readonly camera: Camera }): void {
    const { gl } = this;
    const { width, height } = gl.canvas;
    gl.viewport(0, 0, width, height);
    gl.clearColor(0, 0, 0, 0);
    gl.clear(gl.COLOR_BUFFER_BIT);
    const frame: Frame = {
      ...view,
      pixelRatio: devicePixelRatio,
      setCamera: (program) => {
        gl.uniform4f(program.uniform('camera'), ...view.camera.matrix);
        gl.uniform2f(program.uniform('screen'), width, height);
      },
    };
    this.links.draw(frame, view.camera.spacingPixels);
    this.nodes.draw(frame, nodeSize(view.camera));
    if (!this.reducedMotion.matches) this.datagrams.draw(frame);
  }
}

const STATES: readonly NodeLifecycleState[] = ['up', 'paused', 'down', 'removed'];
const NODE_FIELDS = 5;
/** Sentinel arrival time for nodes that have not received the rumor. The value is close to the largest 32-bit float. */
const NEVER = 3e38;
/** Duration of the pulse that enlarges a node when a rumor arrives, in milliseconds of real time. */
const PULSE_DURATION_MS = 400;

/**
 * Vertex shader for nodes. A node is filled once the displayed rumor reaches it, and the origin has a distinct color.
 * Paused and crashed nodes are translucent, and crashed nodes also have a red rim. A node without a position is a square.
 */
const NODE_VERTEX = `
layout(location=0) in float node; layout(location=1) in float state; layout(location=2) in float reachedAt; layout(location=3) in float look;
layout(location=4) in float unplaced;
uniform float time; uniform float pulse; uniform float size; uniform float pixelRatio;
uniform vec4 empty; uniform vec4 reached; uniform vec4 source; uniform vec4 misled; uniform vec4 down; uniform vec4 outline; uniform vec4 marked;
out vec4 color; out vec4 rim; out float hollow; out float inside; out float square;
void main() {
  square = unplaced;
  float age = time - reachedAt;
  bool isReached = age >= 0.0;
  float kind = floor(look / 2.0);
  bool isMarked = mod(look, 2.0) > 0.5;
  float swell = isReached ? 1.0 + 0.5 * max(0.0, 1.0 - age / pulse) : 1.0;
  gl_Position = state > 2.5 ? vec4(2, 2, 2, 1) : toScreen(placeOf(node), vec2(0));
  gl_PointSize = size * swell * (isMarked ? 1.3 : 1.0) * mix(1.0, 0.6, unplaced);
  inside = 1.0 - (isMarked ? 0.4 : max(0.12, 0.9 * pixelRatio * 4.0 / gl_PointSize));
  hollow = state > 0.5 ? 1.0 : 0.0;
  color = !isReached ? empty : kind == 1.0 ? source : kind == 2.0 ? misled : reached;
  rim = state > 1.5 ? down : isMarked ? marked : isReached ? color : outline;
}`;

const NODE_FRAGMENT = `
in vec4 rim; in float hollow; in float inside; in float square;
void main() {
  vec2 offset = abs(gl_PointCoord - 0.5) * 2.0;
  float away = mix(length(offset), max(offset.x, offset.y), square);
  float edge = 1.0 - smoothstep(0.9, 1.0, away);
  vec4 inner = mix(color, vec4(color.rgb, 0.25), hollow);
  shown = mix(inner, rim, smoothstep(inside - 0.08, inside, away));
  shown.a *= edge;
}`;

const NODE_COLORS = ['empty', 'reached', 'source', 'misled', 'down', 'outline', 'marked'] as const;

interface NodeLayerData {
  readonly states: readonly NodeLifecycleState[];
  readonly rumor: TrackedRumor | undefined;
  /** Identifies the nodes that have an altered copy of a rumor. Undefined if no comparison was made. */
  readonly textComparison: RumorTextComparison | undefined;
  /** Displayed network time, in milliseconds. */
  readonly time: number;
  readonly marked: ReadonlySet<number>;
  readonly unplaced: ReadonlySet<number>;
}

/** Draws the nodes as circles. */
class NodeLayer {
  readonly program: Program;
  private readonly attributes: Attributes;
  private count = 0;
  /** Reference time for the arrival times that are uploaded to the GPU, in milliseconds of network time. */
  private epoch = 0;

  constructor(private readonly gl: WebGL2RenderingContext) {
    this.program = new Program(gl, NODE_VERTEX, NODE_FRAGMENT);
    this.attributes = new Attributes(gl, NODE_FIELDS, false);
  }

  set({ states, rumor, textComparison, time, marked, unplaced }: NodeLayerData): void {
    this.count = states.length;
    this.epoch = rumor?.publishedAt || 0;
    const data = new Float32Array(this.count * NODE_FIELDS);
    states.forEach((state, node) => {
      const arrival = rumor?.arrivalAt(node, time) ?? Number.NaN;
      const isOriginal =
        textComparison === undefined ||
        (textComparison.rumor === rumor ? textComparison.isOriginal.get(node) : undefined);
      const reachedAt = Number.isNaN(arrival) || isOriginal === undefined ? NEVER : arrival - this.epoch;
      const kind = node === rumor?.source ? 1 : isOriginal === false ? 2 : 0;
      const look = 2 * kind + Number(marked.has(node));
      data.set([node, STATES.indexOf(state), reachedAt, look, Number(unplaced.has(node))], node * NODE_FIELDS);
    });
    this.attributes.set(data);
  }

  draw({ time, rate, pixelRatio, theme, setCamera }: Frame, size: number): void {
    const { gl, program } = this;
    program.use();
    setCamera(program);
    gl.uniform1f(program.uniform('time'), time - this.epoch);
    gl.uniform1f(program.uniform('pulse'), PULSE_DURATION_MS * rate);
    gl.uniform1f(program.uniform('size'), size * pixelRatio);
    gl.uniform1f(program.uniform('pixelRatio'), pixelRatio);
    for (const name of NODE_COLORS) gl.uniform4fv(program.uniform(name), theme[name]);
    this.attributes.bind();
    gl.drawArrays(gl.POINTS, 0, this.count);
  }
}

/**
 * Visual style of a link.
 *
 * - `used`: the displayed rumor was delivered over the link.
 * - `failed`: a fault drops all packets on the link.
 * - `marked`: the link is selected or highlighted.
 */
export type LinkStyle = 'plain' | 'used' | 'failed' | 'marked';

const LINK_STYLES: readonly LinkStyle[] = ['plain', 'used', 'failed', 'marked'];

/** Line pattern of a link. A `cut` link is dashed and has a cross at its midpoint. */
export type LinkPattern = 'solid' | 'dotted' | 'cut';

/** Values of the `pattern` attribute for each pattern. A cut link has three instances: its line and two strokes. */
const PATTERN_INSTANCES: Readonly<Record<LinkPattern, readonly number[]>> = { solid: [0], dotted: [1], cut: [2, 3, 4] };
const LINK_FIELDS = 4;
/** Distance from the center of a cross to its tips as a fraction of the node spacing, with limits in pixels. */
const CROSS_SIZE = { fraction: 0.18, max: 9, min: 3 };
/** Line width for each link style, in CSS pixels. */
const LINK_WIDTHS_PX = Float32Array.of(1.5, 3, 2.5, 4);

/** Minimum opacity of plain links. */
const MIN_LINK_OPACITY = 0.15;

/** Vertex shader for links. Each line or stroke is a thin rectangle made of two triangles. */
const LINK_VERTEX = `
layout(location=0) in float from; layout(location=1) in float to; layout(location=2) in float look;
layout(location=3) in float pattern;
uniform float widths[4]; uniform vec4 colors[4]; uniform float crossSize;
out vec4 color; out float along; flat out int shape;
void main() {
  vec2 a = placeOf(from); vec2 b = placeOf(to);
  vec2 span = (b - a) * camera.xy * screen / 2.0 + vec2(1e-6);
  vec2 way = normalize(span);
  float end = gl_VertexID < 2 ? -1.0 : 1.0;
  float side = (gl_VertexID % 2 == 0 ? 0.5 : -0.5) * widths[int(look)];
  shape = int(pattern);
  if (shape < 3) gl_Position = toScreen(end < 0.0 ? a : b, vec2(way.y, -way.x) * side);
  else {
    vec2 stroke = normalize(vec2(1, shape == 3 ? 1 : -1));
    gl_Position = toScreen((a + b) / 2.0, stroke * end * crossSize + vec2(stroke.y, -stroke.x) * side * 1.2);
  }
  along = end * length(span) / 2.0 / crossSize;
  color = colors[int(look)];
}`;

/** Fragment shader for links. `along` is the distance from the midpoint, in multiples of the size of a cross. */
const LINK_FRAGMENT = `
in highp float along; flat in int shape;
void main() {
  highp float away = abs(along);
  bool isGap = shape == 1 ? mod(away, 0.7) > 0.3 : shape == 2 && (away < 1.5 || mod(away, 1.5) > 0.9);
  shown = isGap ? vec4(0) : color;
}`;

interface LinkLayerEntry {
  readonly a: number;
  readonly b: number;
  readonly style: LinkStyle;
  readonly pattern: LinkPattern;
}

/** Draws the links as lines between nodes. */
class LinkLayer {
  readonly program: Program;
  private readonly attributes: Attributes;
  private count = 0;

  constructor(private readonly gl: WebGL2RenderingContext) {
    this.program = new Program(gl, LINK_VERTEX, LINK_FRAGMENT);
    this.attributes = new Attributes(gl, LINK_FIELDS, true);
  }

  set(links: readonly LinkLayerEntry[]): void {
    const data: number[] = [];
    for (const { a, b, style, pattern } of links)
      for (const instance of PATTERN_INSTANCES[pattern]) data.push(a, b, LINK_STYLES.indexOf(style), instance);
    this.count = data.length / LINK_FIELDS;
    this.attributes.set(Float32Array.from(data));
  }

  /**
   * Draws the links. Plain links fade in dense graphs so that the nodes remain visible.
   *
   * @param spacing Distance between adjacent nodes, in pixels.
   */
  draw({ pixelRatio, theme, hasFaintLinks, setCamera }: Frame, spacing: number): void {
    const { gl, program } = this;
    program.use();
    setCamera(program);
    gl.uniform1fv(
      program.uniform('widths'),
      LINK_WIDTHS_PX.map((width) => width * pixelRatio),
    );
    const crossSize = Math.max(CROSS_SIZE.min, Math.min(CROSS_SIZE.max, spacing * CROSS_SIZE.fraction));
    gl.uniform1f(program.uniform('crossSize'), crossSize * pixelRatio);
    const opacity = Math.max(MIN_LINK_OPACITY, hasFaintLinks ? 0 : Math.min(1, (spacing * spacing) / this.count));
    const { link, reached, failed, marked } = theme;
    gl.uniform4fv(
      program.uniform('colors'),
      Float32Array.of(...link.subarray(0, 3), opacity, ...reached, ...failed, ...marked),
    );
    this.attributes.bind();
    gl.drawArraysInstanced(gl.TRIANGLE_STRIP, 0, 4, this.count);
  }
}

/**
 * Minimum duration of a packet's animation, in milliseconds of real time. Without a minimum, packets on links with no
 * delay would be invisible.
 */
const MIN_PACKET_ANIMATION_MS = 250;

/**
 * Vertex shader for packets. A packet moves along its link, offset to one side so that opposite directions do not
 * overlap. A lost packet fades out halfway.
 */
const DATAGRAM_VERTEX = `
layout(location=0) in float from; layout(location=1) in float to;
layout(location=2) in float at; layout(location=3) in float duration; layout(location=4) in float look;
uniform float time; uniform float shortest; uniform float size;
uniform vec4 colors[${PACKET_COLORS.length}]; uniform vec4 lost;
out vec4 color;
void main() {
  float share = (time - at) / max(duration, shortest);
  if (share < 0.0 || share >= 1.0) { gl_Position = vec4(2, 2, 2, 1); gl_PointSize = 0.0; return; }
  bool isLost = look >= ${PACKET_COLORS.length}.0;
  vec2 a = placeOf(from); vec2 b = placeOf(to);
  vec2 way = normalize((b - a) * camera.xy * screen + vec2(1e-6));
  gl_Position = toScreen(mix(a, b, isLost ? share * 0.5 : share), vec2(way.y, -way.x) * size * 0.6);
  gl_PointSize = size * (isLost ? 1.3 : 1.0);
  color = isLost ? vec4(lost.rgb, 1.0 - share) : colors[int(look)];
}`;

const DATAGRAM_FRAGMENT = `
void main() {
  float edge = 1.0 - smoothstep(0.35, 0.5, distance(gl_PointCoord, vec2(0.5)));
  shown = vec4(color.rgb, color.a * edge);
}`;

/** Draws the packets in flight as points, which the vertex shader animates. */
class DatagramLayer {
  readonly program: Program;
  private readonly attributes: Attributes;
  private uploaded = 0;
  private epoch = -1;

  constructor(
    private readonly gl: WebGL2RenderingContext,
    private readonly packets: PacketTrace,
  ) {
    this.program = new Program(gl, DATAGRAM_VERTEX, DATAGRAM_FRAGMENT);
    this.attributes = new Attributes(gl, FLOATS_PER_PACKET, false);
  }

  draw({ time, rate, pixelRatio, theme, setCamera }: Frame): void {
    const { gl, program, packets } = this;
    this.upload();
    program.use();
    setCamera(program);
    const minDuration = MIN_PACKET_ANIMATION_MS * rate;
    gl.uniform1f(program.uniform('time'), time - packets.epoch);
    gl.uniform1f(program.uniform('shortest'), minDuration);
    gl.uniform1f(program.uniform('size'), 7 * pixelRatio);
    gl.uniform4fv(program.uniform('colors'), theme.packets);
    gl.uniform4fv(program.uniform('lost'), theme.lost);
    this.attributes.bind();
    for (const { first, count } of packets.inFlight(time, minDuration)) gl.drawArrays(gl.POINTS, first, count);
  }

  private upload(): void {
    const { packets, attributes } = this;
    if (this.epoch !== packets.epoch) attributes.set(packets.data);
    else
      for (const { first, count } of packets.toRanges(Math.max(this.uploaded, packets.oldest), packets.end))
        attributes.update(packets.data, first, count);
    this.epoch = packets.epoch;
    this.uploaded = packets.end;
  }
}

/** The parameters that the layers need to draw one frame. */
interface Frame {
  /** Displayed network time, in milliseconds. */
  readonly time: number;
  /** Playback speed, as the ratio of network time to real time. */
  readonly rate: number;
  /** Number of device pixels per CSS pixel. */
  readonly pixelRatio: number;
  readonly theme: Theme;
  /** Whether plain links have the minimum opacity, because they cross the whole graph and would hide the nodes. */
  readonly hasFaintLinks: boolean;
  /** Sets a program's camera and screen size uniforms. */
  readonly setCamera: (program: Program) => void;
}

/** Width of the position texture, in nodes per row. */
const TEXTURE_WIDTH = 1_024;

/** Prelude of all vertex shaders, with functions that look up a node's position and convert it to clip space. */
const VERTEX_PRELUDE = `#version 300 es
uniform sampler2D places;
uniform vec4 camera; // Scale (xy) and offset (zw) from layout to clip space.
uniform vec2 screen; // Canvas size in device pixels.
vec2 placeOf(float node) { int n = int(node); return texelFetch(places, ivec2(n % ${TEXTURE_WIDTH}, n / ${TEXTURE_WIDTH}), 0).xy; }
vec4 toScreen(vec2 place, vec2 pixels) { return vec4(place * camera.xy + camera.zw + pixels * 2.0 / screen, 0, 1); }
`;

const FRAGMENT_PRELUDE = `#version 300 es
precision mediump float;
in vec4 color;
out vec4 shown;
`;

/** A WebGL program with a cache of its uniform locations. */
class Program {
  private readonly program: WebGLProgram;
  private isLinked = false;
  private readonly uniforms = new Map<string, WebGLUniformLocation | null>();

  /** Starts compiling the shaders. Compilation may finish asynchronously, so check `isReady` before drawing. */
  constructor(
    private readonly gl: WebGL2RenderingContext,
    vertex: string,
    fragment: string,
  ) {
    this.program = gl.createProgram();
    this.attach(gl.VERTEX_SHADER, VERTEX_PRELUDE + vertex);
    this.attach(gl.FRAGMENT_SHADER, FRAGMENT_PRELUDE + fragment);
    gl.linkProgram(this.program);
  }

  /** Whether the program has finished linking. Throws an Error with the linker's log if linking failed. */
  get isReady(): boolean {
    const { gl, program } = this;
    if (this.isLinked) return true;
    const parallel = gl.getExtension('KHR_parallel_shader_compile');
    if (parallel !== null && gl.getProgramParameter(program, parallel.COMPLETION_STATUS_KHR) === false) return false;
    this.isLinked = gl.getProgramParameter(program, gl.LINK_STATUS) === true;
    if (!this.isLinked && !gl.isContextLost())
      throw new Error(gl.getProgramInfoLog(program) ?? 'cannot link the WebGL program');
    return this.isLinked;
  }

  use(): void {
    this.gl.useProgram(this.program);
  }

  uniform(name: string): WebGLUniformLocation | null {
    let location = this.uniforms.get(name);
    if (location === undefined) this.uniforms.set(name, (location = this.gl.getUniformLocation(this.program, name)));
    return location;
  }

  private attach(kind: GLenum, source: string): void {
    const shader = this.gl.createShader(kind) as WebGLShader;
    this.gl.shaderSource(shader, source);
    this.gl.compileShader(shader);
    this.gl.attachShader(this.program, shader);
  }
}

/** A GPU buffer of interleaved float attributes, with `fields` values per vertex or instance. */
class Attributes {
  private readonly array: WebGLVertexArrayObject;
  private readonly buffer: WebGLBuffer;

  /** @param perInstance Whether the attributes advance once per instance instead of once per vertex. */
  constructor(
    private readonly gl: WebGL2RenderingContext,
    private readonly fields: number,
    perInstance: boolean,
  ) {
    this.array = gl.createVertexArray();
    this.buffer = gl.createBuffer();
    this.bind();
    for (let field = 0; field < fields; field++) {
      gl.enableVertexAttribArray(field);
      gl.vertexAttribPointer(field, 1, gl.FLOAT, false, fields * 4, field * 4);
      if (perInstance) gl.vertexAttribDivisor(field, 1);
    }
  }

  bind(): void {
    this.gl.bindVertexArray(this.array);
    this.gl.bindBuffer(this.gl.ARRAY_BUFFER, this.buffer);
  }

  /** Replaces the entire contents of the buffer. */
  set(data: Float32Array): void {
    this.bind();
    this.gl.bufferData(this.gl.ARRAY_BUFFER, data, this.gl.DYNAMIC_DRAW);
  }

  /** Copies `count` entries of `data`, starting at index `first`, to the same position in the buffer. */
  update(data: Float32Array, first: number, count: number): void {
    this.bind();
    this.gl.bufferSubData(
      this.gl.ARRAY_BUFFER,
      first * this.fields * 4,
      data,
      first * this.fields,
      count * this.fields,
    );
  }
}

/** The graph's colors as RGBA components from 0 to 1. */
export interface Theme {
  /** Concatenated packet colors, in the order of `PACKET_COLORS`. */
  readonly packets: Float32Array;
  readonly lost: Float32Array;
  readonly link: Float32Array;
  readonly failed: Float32Array;
  readonly marked: Float32Array;
  readonly empty: Float32Array;
  readonly reached: Float32Array;
  readonly source: Float32Array;
  readonly misled: Float32Array;
  readonly down: Float32Array;
  readonly outline: Float32Array;
}

/** Reads the theme colors from the CSS custom properties of an element. */
export function readTheme(element: Element): Theme {
  const style = getComputedStyle(element);
  const color = (name: string): Float32Array => parseColor(style.getPropertyValue(`--${name}`));
  return {
    packets: Float32Array.from(PACKET_COLORS.flatMap((name) => [...color(`packet-${name}`)])),
    lost: color('bad'),
    link: color('link'),
    failed: color('link-failed'),
    marked: color('text'),
    empty: color('node'),
    reached: color('reached'),
    source: color('source'),
    misled: color('misled'),
    down: color('down'),
    outline: color('node-edge'),
  };
}

/** Parses a `#rrggbb` or `#rrggbbaa` color into RGBA components from 0 to 1. */
function parseColor(text: string): Float32Array {
  const digits = text.trim().slice(1).padEnd(8, 'f');
  return Float32Array.from([0, 2, 4, 6], (at) => Number.parseInt(digits.slice(at, at + 2), 16) / 255);
}
