/** The clock and the timers of a node's storage, in real or virtual time. */
export interface StorageClock {
  /** Converts a time on the node's clock to milliseconds since the Unix epoch. `fromWall` is the inverse. */
  toWall(at: number): number;
  fromWall(wall: number): number;
  now(): number;
  /** Schedules a callback to run after `ms` milliseconds. Returns a function that cancels the timer. */
  after(ms: number, act: () => void): () => void;
}
