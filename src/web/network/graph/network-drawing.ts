// Connects a network session to the WebGL scene. On each frame, the renderer uploads the nodes and links if they have
// changed, animates the layout and draws the scene. It also performs hit testing.

import { faultyLinks, linkEnds, linkKey, type Shape } from '../model/changes.js';
import type { NetworkSession } from '../session.js';
import { Camera, type Point } from './camera.js';
import { toGraph } from './force-layout.js';
import { Layout } from './layout.js';
import { type LinkLook, readTheme, Scene, type Theme } from './scene.js';

/** Hit-test radius around nodes and links for a mouse, in pixels. */
const REACH = { node: 18, link: 7 };
/** Hit-test radius around nodes and links for touch input, in pixels. */
const FINGER_REACH = { node: 24, link: 16 };

/** Maximum number of links in a network for which a rumor's delivery path is highlighted. */
export const MOST_TRACED = 300;
const NO_LINKS: ReadonlySet<string> = new Set();

/** Draws a session's network on each frame and finds the node or link under the pointer. */
export class NetworkDrawing {
  readonly camera = new Camera();
  readonly layout = new Layout();
  /** Incremented whenever nodes move. Zero until the first positions are available. */
  steps = 0;
  private readonly scene: Scene;
  private theme: Theme;
  private shape: Shape;
  private readonly reach = matchMedia('(pointer: coarse)').matches ? FINGER_REACH : REACH;
  private readonly layoutMemory = new Memory();
  private readonly linkMemory = new Memory();
  private readonly nodeMemory = new Memory();

  /** @throws Error if the browser does not support WebGL 2. */
  constructor(
    private readonly canvas: HTMLCanvasElement,
    private readonly session: NetworkSession,
  ) {
    this.scene = Scene.create(canvas, session.model);
    this.theme = readTheme(canvas);
    this.shape = session.model.changes;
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
    this.updatePicture();
    if (this.layout.step(elapsed)) {
      this.steps++;
      this.scene.setPlaces(this.layout.places);
      this.fit();
    }
    if (this.steps > 0 && this.scene.isReady)
      this.scene.draw({ time: playback.shown.value, rate: playback.pace, theme: this.theme, camera: this.camera });
  }

  /** Terminates the layout worker. */
  close(): void {
    this.layout.close();
  }

  /** Returns the nearest node within `radius` pixels, or undefined if there is none. */
  nodeAt(pixel: Point, reach = this.reach.node): number | undefined {
    let [nearest, least]: [number | undefined, number] = [undefined, reach];
    for (const [node, state] of this.shape.states.entries()) {
      const { x, y } = this.pixelOf(node);
      const away = Math.hypot(x - pixel.x, y - pixel.y);
      if (away < least && state !== 'removed') [nearest, least] = [node, away];
    }
    return nearest;
  }

  /** Returns the position of a node on the canvas, in pixels. */
  pixelOf(node: number): Point {
    return this.camera.toPixels(this.layout.placeOf(node));
  }

  /** Returns the key of the nearest link within the hit-test radius, or undefined if there is none. */
  linkAt(pixel: Point): string | undefined {
    let [nearest, least]: [string | undefined, number] = [undefined, this.reach.link];
    for (const key of this.shape.links) {
      const [a, b] = linkEnds(key).map((node) => this.pixelOf(node)) as [Point, Point];
      const away = distanceToLine(pixel, a, b);
      if (away < least) [nearest, least] = [key, away];
    }
    return nearest;
  }

  private fit(): void {
    const { states } = this.session.model.changes;
    this.camera.fit(states.flatMap((state, node) => (state === 'removed' ? [] : this.layout.placeOf(node))));
  }

  /** Passes any changes since the previous frame to the layout and the scene. */
  private updatePicture(): void {
    const { model, selection } = this.session;
    const { playback, changes, revision } = model;
    this.shape = model.drawnShape;
    if (this.layoutMemory.differs(changes.graphRevision)) this.layout.set(toGraph(changes));
    const { marked, node, link } = selection;
    const { shownRumor: rumor, texts } = this.session;
    const used = this.findUsedLinks();
    if (this.linkMemory.differs(this.shape, changes.revision, marked.value, link.value, rumor, used.size))
      this.updateLinks(used);
    if (this.nodeMemory.differs(this.shape, revision, rumor, texts.value, marked.value, node.value))
      this.scene.setNodes({
        states: this.shape.states,
        rumor,
        texts: texts.value,
        time: playback.shown.value,
        marked: withMember(marked.value.nodes, node.value),
      });
  }

  /**
   * Returns the links over which the displayed rumor has been delivered so far. Returns an empty set for large
   * networks, in which individual links are indistinguishable.
   */
  private findUsedLinks(): ReadonlySet<string> {
    const { shownRumor: rumor, model } = this.session;
    if (rumor === undefined || this.shape.links.size > MOST_TRACED) return NO_LINKS;
    const time = model.playback.shown.value;
    const used = [...rumor.deliverers].flatMap((from, node) =>
      from >= 0 && rumor.isHeldBy(node, time) ? linkKey(from, node) : [],
    );
    return new Set(used);
  }

  private updateLinks(used: ReadonlySet<string>): void {
    const { model, selection } = this.session;
    const marked = withMember(selection.marked.value.links, selection.link.value);
    const faulty = faultyLinks(model, this.shape);
    const look = (key: string): LinkLook =>
      marked.has(key) ? 'marked' : faulty.has(key) ? 'faulty' : used.has(key) ? 'used' : 'plain';
    this.scene.setLinks(
      [...new Set([...this.shape.links, ...marked])].map((key) => {
        const [a, b] = linkEnds(key);
        return { a, b, look: look(key) };
      }),
    );
  }
}

function withMember<T>(members: ReadonlySet<T>, member: T | undefined): ReadonlySet<T> {
  return member === undefined ? members : new Set([...members, member]);
}

export function distanceToLine(point: Point, a: Point, b: Point): number {
  const [dx, dy] = [b.x - a.x, b.y - a.y];
  const share = ((point.x - a.x) * dx + (point.y - a.y) * dy) / (dx * dx + dy * dy || 1);
  const nearest = Math.max(0, Math.min(1, share));
  return Math.hypot(point.x - a.x - nearest * dx, point.y - a.y - nearest * dy);
}

/** Detects changes in a list of dependencies, so that derived data is recomputed only when necessary. */
export class Memory {
  private facts: readonly unknown[] | undefined;

  /** Reports whether any dependency differs from the previous call. The first call returns true. */
  differs(...facts: readonly unknown[]): boolean {
    const isSame = this.facts?.every((fact, at) => Object.is(fact, facts[at])) === true;
    this.facts = facts;
    return !isSame;
  }
}
