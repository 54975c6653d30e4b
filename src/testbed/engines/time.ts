/** The clock of a network: virtual or real time. */
export interface Time {
  readonly isVirtual: boolean;
  /** ms since the network began. */
  readonly now: number;
  /** Converts a time of this network into ms since 1970. Virtual time has a fixed epoch. */
  wall(at: number): number;
  /**
   * Waits until the condition holds, or `limit` ms of this time are over. Resolves with whether it holds. Virtual time runs in slices, as
   * fast as it can or at its speed. In real time the condition is checked after everything that an observer would see.
   */
  until(condition: () => boolean, limit: number, signal?: AbortSignal): Promise<boolean>;
  /** Virtual ms per real ms; 0: as fast as it can, and only while a call waits. 1 in real time. */
  readonly speed: number;
  /** Throws INVALID_SETTING, and UNSUPPORTED in real time. */
  setSpeed(speed: number): void;
  /**
   * Calls `act` once, at `at` or as soon after as possible. Returns a function that cancels it. Virtual time acts in whole ms, unless `exactly` is given:
   * then to the µs, and before the commands of that time or as one of them, after all else that is due by then.
   */
  at(at: number, act: () => void, exactly?: 'before commands' | 'as command'): () => void;
  /** How often virtual time has gone on without leaving this very moment, to play what commands and planned actions have caused in it, or its very first ms. */
  readonly rounds: number;
  /** Only some of the events of this very time have happened: a large network has too many for one turn of the process. */
  readonly isMidway?: boolean;
  /** For an action of `at`: those after it wait until everything that was caused at this very time has happened. */
  settle(): void;
}
