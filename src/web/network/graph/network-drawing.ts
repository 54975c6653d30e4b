import { faultyLinks, linkEnds, linkKey, type Shape } from '../model/changes.js';
import type { NetworkSession } from '../session.js';
import { Camera, type Point } from './camera.js';
import { toGraph } from './force-layout.js';
import { Layout } from './layout.js';
import { type LinkLook, readTheme, Scene, type Theme } from './scene.js';

/** Pixels around a node, and beside a link, in which the pointer finds them. */
const REACH = { node: 18, link: 7 };
/** The same for a finger. */
const FINGER_REACH = { node: 24, link: 16 };

/** Links up to which those that a rumor took are shown. */
export const MOST_TRACED = 300;
const NO_LINKS: ReadonlySet<string> = new Set();

/** Draws a session's network frame by frame, and finds what the pointer is at. */
export class NetworkDrawing {
  readonly camera = new Camera();
  readonly layout = new Layout();
  /** Grows when nodes have moved. 0: they have no places yet. */
  steps = 0;
  private readonly scene: Scene;
  private theme: Theme;
  private shape: Shape;
  private readonly reach = matchMedia('(pointer: coarse)').matches ? FINGER_REACH : REACH;
  private readonly layoutMemory = new Memory();
  private readonly linkMemory = new Memory();
  private readonly nodeMemory = new Memory();

  /** Throws an Error where the browser has no WebGL2. */
  constructor(
    private readonly canvas: HTMLCanvasElement,
    private readonly session: NetworkSession,
  ) {
    this.scene = Scene.create(canvas, session.model);
    this.theme = readTheme(canvas);
    this.shape = session.model.changes;
  }

  /** To be called when the colors of the page have changed. */
  readColors(): void {
    this.theme = readTheme(this.canvas);
  }

  resize(width: number, height: number): void {
    Object.assign(this.canvas, { width: width * devicePixelRatio, height: height * devicePixelRatio });
    this.camera.resize(width, height);
    this.fit();
  }

  /** Draws the network again, `elapsed` ms after the last time. Throws an Error where the graphics card cannot. */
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

  /** Ends what goes on besides drawing. */
  close(): void {
    this.layout.close();
  }

  /** The nearest node, if it is as near as that. */
  nodeAt(pixel: Point, reach = this.reach.node): number | undefined {
    let [nearest, least]: [number | undefined, number] = [undefined, reach];
    for (const [node, state] of this.shape.states.entries()) {
      const { x, y } = this.pixelOf(node);
      const away = Math.hypot(x - pixel.x, y - pixel.y);
      if (away < least && state !== 'removed') [nearest, least] = [node, away];
    }
    return nearest;
  }

  /** Where a node is on the page. */
  pixelOf(node: number): Point {
    return this.camera.toPixels(this.layout.placeOf(node));
  }

  /** The key of the link at a pixel. */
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

  /** Hands over what has changed since the last frame. */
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

  /** The links that the shown rumor has taken until the shown time: in a small network, where they can be told apart. */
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

/** Remembers of what something was last made, so that it is made anew only when that has changed. */
export class Memory {
  private facts: readonly unknown[] | undefined;

  /** Whether the facts differ from those of the call before. */
  differs(...facts: readonly unknown[]): boolean {
    const isSame = this.facts?.every((fact, at) => Object.is(fact, facts[at])) === true;
    this.facts = facts;
    return !isSame;
  }
}
