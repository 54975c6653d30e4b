// Connects a network session to the WebGL scene. On each frame, the renderer uploads the nodes and links if they have
// changed, animates the layout and draws the scene. It also performs hit testing.

import { signal } from '@preact/signals';
import { findCutLinks } from '../connectivity.js';
import { faultyLinks, linkKey, parseLinkKey, type TopologySnapshot } from '../model/changes.js';
import type { NetworkSession } from '../session.js';
import { Camera, type Point } from './camera.js';
import { MAX_CIRCLE_NODES, placeClusterNodes } from './cluster-layout.js';
import { toLayoutGraph } from './force-layout.js';
import { AnimatedLayout } from './layout.js';
import { RadioLayout } from './radio-layout.js';
import { type LinkStyle, readTheme, Scene, type Theme } from './scene.js';

/** Hit-test radius around nodes and links for a mouse, in pixels. */
const MOUSE_HIT_RADIUS_PX = { node: 18, link: 7 };
/** Hit-test radius around nodes and links for touch input, in pixels. */
const TOUCH_HIT_RADIUS_PX = { node: 24, link: 16 };

/** Maximum network size, in links, for highlighting the path that a rumor took. */
export const MAX_TRACED_LINKS = 300;
const NO_LINKS: ReadonlySet<string> = new Set();

/** Draws a session's network on each frame and finds the node or link under the pointer. */
export class GraphRenderer {
  readonly camera = new Camera();
  readonly layout = new AnimatedLayout();
  /** Incremented whenever nodes move. Zero until the first positions are available. */
  layoutVersion = 0;
  /** Whether the first frame has been drawn. */
  readonly hasDrawn = signal(false);
  private readonly scene: Scene;
  private readonly radio: RadioLayout | undefined;
  /** The positions that `radio` returned last. */
  private placed = new Float32Array(0);
  /** Whether the user is dragging a node of `radio`. Zooming to fit would move the node away from the pointer. */
  private isMovingNode = false;
  private theme: Theme;
  private topology: TopologySnapshot;
  private readonly hitRadius = matchMedia('(pointer: coarse)').matches ? TOUCH_HIT_RADIUS_PX : MOUSE_HIT_RADIUS_PX;
  /** The topology that is laid out. It is the latest one, so that a seek moves no node, unless it lacks a drawn node. */
  private laidOut: TopologySnapshot;
  private readonly layoutInputs = new ChangeDetector();
  private readonly linkInputs = new ChangeDetector();
  private readonly nodeInputs = new ChangeDetector();

  /** @throws Error if the browser does not support WebGL 2. */
  constructor(
    private readonly canvas: HTMLCanvasElement,
    private readonly session: NetworkSession,
  ) {
    this.scene = Scene.create(canvas, session.model);
    this.theme = readTheme(canvas);
    this.topology = this.laidOut = session.model.changes;
    const { radioRange } = session.model;
    this.radio = radioRange === undefined ? undefined : new RadioLayout(session, radioRange);
  }

  /** Whether nodes can be dragged. A position is part of the network, so the user cannot change it in the past. */
  get canDrag(): boolean {
    const { hasMovableNodes, canChange } = this.session.model;
    return this.radio === undefined || (hasMovableNodes && canChange);
  }

  /** Drags a node to a layout position. */
  drag(node: number, position: Point): void {
    if (this.radio === undefined) return this.layout.pin(node, position);
    this.isMovingNode = true;
    this.camera.hold();
    this.session.selection.selectNode(node);
    this.radio.drag(node, position);
  }

  /** Ends a drag, if one is in progress. */
  drop(): void {
    if (!this.isMovingNode) return;
    this.isMovingNode = false;
    this.fit();
  }

  /** Reloads the theme colors. Call this when the color scheme changes. */
  readColors(): void {
    this.theme = readTheme(this.canvas);
  }

  resize(width: number, height: number): void {
    Object.assign(this.canvas, { width: width * devicePixelRatio, height: height * devicePixelRatio });
    this.camera.resize(width, height);
    this.fit();
  }

  /**
   * Draws one frame.
   *
   * @param elapsed Time since the previous frame, in milliseconds.
   * @throws Error if the shaders fail to compile or link.
   */
  draw(elapsed: number): void {
    const { model } = this.session;
    const { playback } = model;
    this.updateScene();
    if (this.layout.step(elapsed)) {
      this.layoutVersion++;
      this.scene.setPositions(this.layout.positions);
      this.fit();
    }
    if (this.layoutVersion === 0 || !this.scene.isReady) return;
    this.scene.draw({
      time: playback.displayedTime.value,
      rate: playback.pace,
      theme: this.theme,
      camera: this.camera,
      hasFaintLinks: model.isSelfOrganizing && model.changes.states.length > MAX_CIRCLE_NODES,
    });
    this.hasDrawn.value = true;
  }

  /** Terminates the layout worker. */
  close(): void {
    this.layout.close();
  }

  /** Returns the nearest node within `radius` pixels, or undefined if there is none. */
  nodeAt(pixel: Point, radius = this.hitRadius.node): number | undefined {
    let [nearest, minDistance]: [number | undefined, number] = [undefined, radius];
    for (const [node, state] of this.topology.states.entries()) {
      const { x, y } = this.pixelOf(node);
      const distance = Math.hypot(x - pixel.x, y - pixel.y);
      if (distance < minDistance && state !== 'removed') [nearest, minDistance] = [node, distance];
    }
    return nearest;
  }

  /** Returns the position of a node on the canvas, in pixels. */
  pixelOf(node: number): Point {
    return this.camera.toPixels(this.layout.positionOf(node));
  }

  /** Returns the key of the nearest link within the hit-test radius, or undefined if there is none. */
  linkAt(pixel: Point): string | undefined {
    let [nearest, minDistance]: [string | undefined, number] = [undefined, this.hitRadius.link];
    for (const key of this.topology.links) {
      const [a, b] = parseLinkKey(key).map((node) => this.pixelOf(node)) as [Point, Point];
      const distance = distanceToLine(pixel, a, b);
      if (distance < minDistance) [nearest, minDistance] = [key, distance];
    }
    return nearest;
  }

  private fit(): void {
    if (this.isMovingNode) return;
    const { states } = this.laidOut;
    this.camera.fit(states.flatMap((state, node) => (state === 'removed' ? [] : this.layout.positionOf(node))));
  }

  private updateLayout(): void {
    const { model } = this.session;
    const { changes, isSelfOrganizing, playback } = model;
    const hasRemovedNode =
      !playback.isLive.value &&
      this.topology.states.some((state, node) => state !== 'removed' && changes.states[node] === 'removed');
    const previous = this.laidOut;
    this.laidOut = hasRemovedNode ? this.topology : changes;
    if (this.laidOut !== previous) this.fit();
    if (this.radio !== undefined) {
      const placed = this.radio.place(model.toKnownTime(playback.displayedTime.value));
      if (placed.length !== this.placed.length || placed.some((value, at) => value !== this.placed[at]))
        this.layout.place((this.placed = placed));
      return;
    }
    if (!this.layoutInputs.hasChanged(this.laidOut, isSelfOrganizing ? changes.states.length : changes.graphRevision))
      return;
    if (isSelfOrganizing) this.layout.place(placeClusterNodes(changes.states.length));
    else this.layout.set(toLayoutGraph(this.laidOut));
  }

  /** Passes any changes since the previous frame to the layout and the scene. */
  private updateScene(): void {
    const { model, selection } = this.session;
    const { playback, changes, revision } = model;
    this.topology = model.renderedTopology;
    this.updateLayout();
    const { node, link } = selection;
    const { displayedRumor: rumor, textComparison, highlights } = this.session;
    const used = this.findUsedLinks();
    if (this.linkInputs.hasChanged(this.topology, changes.revision, highlights, link.value, rumor, [...used].join()))
      this.updateLinks(used);
    const unplaced = this.radio?.unplaced ?? [];
    const looks = [textComparison.value, highlights, node.value, unplaced.join()];
    if (this.nodeInputs.hasChanged(this.topology, revision, rumor, ...looks))
      this.scene.setNodes({
        states: this.topology.states,
        rumor,
        textComparison: textComparison.value,
        time: playback.displayedTime.value,
        marked: withMember(highlights.nodes, node.value),
        unplaced: new Set(unplaced),
      });
  }

  /**
   * Returns the links over which the displayed rumor has been delivered so far. Returns an empty set for large
   * networks, in which individual links are indistinguishable.
   */
  private findUsedLinks(): ReadonlySet<string> {
    const { displayedRumor: rumor, model } = this.session;
    if (rumor === undefined || this.topology.links.size > MAX_TRACED_LINKS) return NO_LINKS;
    const time = model.playback.displayedTime.value;
    const used = this.topology.states.flatMap((_, node) => {
      const from = rumor.senderAt(node, time);
      return from >= 0 && rumor.isStoredAt(node, time) ? linkKey(from, node) : [];
    });
    return new Set(used);
  }

  private updateLinks(used: ReadonlySet<string>): void {
    const { model, selection } = this.session;
    const highlights = withMember(this.session.highlights.links, selection.link.value);
    const faulty = faultyLinks(model.nodes, this.topology.links, [...this.topology.faults.values()]);
    const cut = findCutLinks(model.nodes, this.topology);
    const style = (key: string): LinkStyle =>
      highlights.has(key) ? 'marked' : cut.has(key) ? 'failed' : used.has(key) ? 'used' : 'plain';
    this.scene.setLinks(
      [...this.topology.links].map((key) => {
        const [a, b] = parseLinkKey(key);
        return { a, b, style: style(key), pattern: cut.has(key) ? 'cut' : faulty.has(key) ? 'dotted' : 'solid' };
      }),
    );
  }
}

function withMember<T>(members: ReadonlySet<T>, member: T | undefined): ReadonlySet<T> {
  return member === undefined ? members : new Set([...members, member]);
}

export function distanceToLine(point: Point, a: Point, b: Point): number {
  const [dx, dy] = [b.x - a.x, b.y - a.y];
  const fraction = ((point.x - a.x) * dx + (point.y - a.y) * dy) / (dx * dx + dy * dy || 1);
  const nearest = Math.max(0, Math.min(1, fraction));
  return Math.hypot(point.x - a.x - nearest * dx, point.y - a.y - nearest * dy);
}

/** Detects changes in a list of dependencies, so that derived data is recomputed only when necessary. */
export class ChangeDetector {
  private previous: readonly unknown[] | undefined;

  /** Reports whether any dependency differs from the previous call. The first call returns true. */
  hasChanged(...dependencies: readonly unknown[]): boolean {
    const isSame = this.previous?.every((value, at) => Object.is(value, dependencies[at])) === true;
    this.previous = dependencies;
    return !isSame;
  }
}
