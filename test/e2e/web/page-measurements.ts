// Measures the performance of the web UI in a browser: script time per frame, seek latency, load time and memory use.

import type { Browser, CDPSession, Page } from 'playwright-core';

/** Simulated display refresh rate, in frames per second. */
const FRAME_RATE = 60;

/**
 * Makes a page run animation frames at a fixed rate with WebGL drawing disabled, so that only script time is measured.
 * Software rendering would otherwise dominate the result. Call this function before navigating.
 */
export async function disableDrawing(page: Page): Promise<void> {
  await page.addInitScript((period) => {
    localStorage.setItem('peerster.tools', 'true');
    const drawing = WebGL2RenderingContext.prototype;
    /** Vertex count of each draw call in the current frame. Nodes are drawn first, then datagrams. */
    let layers: number[] = [];
    drawing.drawArrays = (_mode, _first, count) => void layers.push(count);
    drawing.drawArraysInstanced = () => {};
    drawing.clear = () => {};
    let callbacks = new Map<number, FrameRequestCallback>();
    let last = 0;
    globalThis.requestAnimationFrame = (callback) => (callbacks.set(++last, callback), last);
    globalThis.cancelAnimationFrame = (id) => void callbacks.delete(id);
    setInterval(() => {
      performance.mark('frame', { detail: layers });
      const due = callbacks;
      callbacks = new Map();
      layers = [];
      for (const callback of due.values()) callback(performance.now());
    }, period);
  }, 1_000 / FRAME_RATE);
}

interface TraceEvent {
  readonly name: string;
  readonly cat: string;
  readonly ph: string;
  readonly pid: number;
  readonly tid: number;
  /** Start time, in microseconds. */
  readonly ts: number;
  readonly dur?: number;
  /** Thread CPU time, in microseconds. Unlike `dur`, this value excludes time spent in other processes. */
  readonly tdur?: number;
}

/** Names of the Chrome trace events that count as script time, including garbage collection. */
const SCRIPT_EVENTS = new Set([
  'FunctionCall',
  'EvaluateScript',
  'RunMicrotasks',
  'TimerFire',
  'EventDispatch',
  'MinorGC',
  'MajorGC',
]);

/** Traces a page for the given number of seconds and returns the script CPU time of each frame, in milliseconds. */
export async function measureFrames(browser: Browser, page: Page, seconds: number): Promise<readonly number[]> {
  await browser.startTracing(page, { categories: ['devtools.timeline', 'v8', 'blink.user_timing'] });
  await page.waitForTimeout(seconds * 1_000);
  const { traceEvents } = JSON.parse((await browser.stopTracing()).toString()) as {
    readonly traceEvents: readonly TraceEvent[];
  };
  const marks = traceEvents
    .filter(({ name, cat }) => name === 'frame' && cat.includes('user_timing'))
    .toSorted((a, b) => a.ts - b.ts);
  const [{ pid, tid }] = marks as [TraceEvent];
  const work = outermost(
    traceEvents.filter(
      (event) => event.ph === 'X' && event.pid === pid && event.tid === tid && SCRIPT_EVENTS.has(event.name),
    ),
  );
  const frames = marks.map(() => 0);
  let frame = 0;
  for (const { ts, dur = 0, tdur = 0 } of work) {
    while (frame < marks.length && (marks[frame] as TraceEvent).ts < ts + dur) frame++;
    frames[frame - 1] = (frames[frame - 1] ?? 0) + tdur / 1_000;
  }
  return frames.slice(1, -1);
}

/** Returns the trace events that are not nested inside another event. */
function outermost(events: readonly TraceEvent[]): TraceEvent[] {
  let end = 0;
  return events
    .toSorted((a, b) => a.ts - b.ts)
    .filter(({ ts, dur = 0 }) => {
      if (ts < end) return false;
      end = ts + dur;
      return true;
    });
}

/** Seeks to evenly spaced positions on the timeline and returns the time to render each position, in milliseconds. */
export function measureSeekLatency(page: Page, places: number): Promise<readonly number[]> {
  return page.getByRole('slider', { name: 'Playback position' }).evaluate(async (slider: HTMLInputElement, places) => {
    const frame = (): Promise<number> => new Promise((resolve) => void requestAnimationFrame(resolve));
    const times: number[] = [];
    for (let place = 0; place < places; place++) {
      const [min, max] = [Number(slider.min), Number(slider.max)];
      await frame();
      const start = performance.now();
      slider.valueAsNumber = min + ((max - min) * place) / places;
      slider.dispatchEvent(new Event('input', { bubbles: true }));
      await frame(); // This frame renders the new position.
      await frame();
      times.push(performance.now() - start);
    }
    return times;
  }, places);
}

/**
 * Opens a URL and returns the time until the first frame with datagrams, in milliseconds. Requires `disableDrawing`.
 */
export async function measureOpening(page: Page, url: string): Promise<number> {
  await page.goto(url);
  const first = await page.waitForFunction(
    () =>
      (performance.getEntriesByName('frame') as PerformanceMark[]).find(({ detail }) => (detail as number[]).length > 1)
        ?.startTime,
  );
  return (await first.jsonValue()) as number;
}

/** Returns a page's memory use after garbage collection, in bytes, including objects, buffers and DOM elements. */
export async function measureMemory(session: CDPSession): Promise<number> {
  // DOM elements are freed only by the second collection.
  for (let time = 0; time < 2; time++) await session.send('HeapProfiler.collectGarbage');
  // Newer browsers return fields that are missing from Playwright's type definitions.
  const usage = (await session.send('Runtime.getHeapUsage')) as Record<string, number>;
  return (usage['usedSize'] ?? 0) + (usage['embedderHeapUsedSize'] ?? 0) + (usage['backingStorageSize'] ?? 0);
}

/** Returns the percentile of `values` for a fraction between 0 and 1, or NaN if there are no values. */
export function percentile(values: readonly number[], fraction: number): number {
  return (
    values.toSorted((a, b) => a - b)[Math.min(values.length - 1, Math.floor(values.length * fraction))] ?? Number.NaN
  );
}
