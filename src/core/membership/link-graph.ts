// The undirected graph of two-way links between members, and the breadth-first search that finds the reachable ones.
//
// Vertices are small integers, so that a search needs no hashing and allocates nothing. Vertex 0 is this node.

const UNREACHABLE = -1;
const INITIAL_CAPACITY = 16;
const NO_EDGES: readonly number[] = [];

/** The links between members. Reachability and paths are those that the last `search` found. */
export class LinkGraph {
  /** Whether an edge has been added or removed since the last search. */
  isDirty = false;
  /** The adjacent vertices of each vertex. Lists are replaced instead of extended, so that they have no spare room. */
  private readonly edges: (readonly number[])[] = [];
  private readonly freeVertices: number[] = [];
  /** The neighbor of vertex 0 through which a shortest path leads to each vertex, or `UNREACHABLE`. */
  private firstHops = new Int16Array(INITIAL_CAPACITY).fill(UNREACHABLE).fill(0, 0, 1);
  private previousFirstHops = new Int16Array(INITIAL_CAPACITY);
  /** The queue of the search. Afterward, its first `reachableCount` elements are the reachable vertices. */
  private queue = new Int16Array(INITIAL_CAPACITY);
  private reachableCount = 1;

  addVertex(): number {
    const vertex = this.freeVertices.pop() ?? this.edges.length;
    this.edges[vertex] = NO_EDGES;
    if (vertex === this.firstHops.length) this.grow(2 * vertex);
    return vertex;
  }

  /** Removes an unreachable vertex and its edges. Its number will be reused. */
  removeVertex(vertex: number): void {
    for (const other of this.edgesOf(vertex)) this.disconnect(vertex, other);
    this.freeVertices.push(vertex);
  }

  edgesOf(vertex: number): readonly number[] {
    return this.edges[vertex] as readonly number[];
  }

  /** Adds an edge that does not exist yet. */
  connect(a: number, b: number): void {
    this.edges[a] = this.edgesOf(a).concat(b);
    this.edges[b] = this.edgesOf(b).concat(a);
    this.isDirty = true;
  }

  /** Removes an edge if it exists. */
  disconnect(a: number, b: number): void {
    if (!this.edgesOf(a).includes(b)) return;
    this.edges[a] = without(this.edgesOf(a), b);
    this.edges[b] = without(this.edgesOf(b), a);
    this.isDirty = true;
  }

  isReachable(vertex: number): boolean {
    return this.firstHops[vertex] !== UNREACHABLE;
  }

  /** Returns the second vertex of a shortest path from vertex 0, or undefined if there is none. */
  firstHopTo(vertex: number): number | undefined {
    const hop = this.firstHops[vertex] as number;
    return hop > 0 ? hop : undefined;
  }

  /** The reachable vertices, nearest first. The view is valid until the next search. */
  get reachable(): Int16Array {
    return this.queue.subarray(0, this.reachableCount);
  }

  /** Finds the reachable vertices, and then calls `onChanged` for each vertex whose reachability has changed. */
  search(onChanged: (vertex: number) => void): void {
    const { edges, queue, firstHops: before, previousFirstHops: hops } = this;
    hops.fill(UNREACHABLE);
    hops[0] = 0;
    let count = 1;
    for (let at = 0; at < count; at++) {
      const vertex = queue[at] as number;
      for (const next of edges[vertex] as readonly number[]) {
        if (hops[next] !== UNREACHABLE) continue;
        hops[next] = vertex === 0 ? next : (hops[vertex] as number);
        queue[count++] = next;
      }
    }
    this.firstHops = hops;
    this.previousFirstHops = before;
    this.reachableCount = count;
    this.isDirty = false;
    for (let vertex = 1; vertex < edges.length; vertex++)
      if ((hops[vertex] === UNREACHABLE) !== (before[vertex] === UNREACHABLE)) onChanged(vertex);
  }

  private grow(capacity: number): void {
    const { firstHops, queue } = this;
    this.firstHops = new Int16Array(capacity).fill(UNREACHABLE);
    this.firstHops.set(firstHops);
    this.previousFirstHops = new Int16Array(capacity);
    this.queue = new Int16Array(capacity);
    this.queue.set(queue);
  }
}

function without(vertices: readonly number[], vertex: number): readonly number[] {
  const at = vertices.indexOf(vertex);
  return vertices.slice(0, at).concat(vertices.slice(at + 1));
}
