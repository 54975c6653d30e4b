import type { Browser, CDPSession, Page } from 'playwright-core';

/** Frames a second that a page is asked for. */
const FRAME_RATE = 60;

/**
 * Has a page draw at a steady rate and without a graphics card: what is measured is its script. Drawing by software would take far longer, and hide it. To
 * be called before the page is opened.
 */
export async function drawNothing(page: Page): Promise<void> {
  await page.addInitScript((period) => {
    localStorage.setItem('peerster.tools', 'true');
    const drawing = WebGL2RenderingContext.prototype;
    /** Nodes are drawn first, datagrams next. */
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
  /** µs. */
  readonly ts: number;
  readonly dur?: number;
  /** µs of the processor: what other programs do at the time does not count. */
  readonly tdur?: number;
}

/** What the browser calls the work of scripts, collecting their garbage included. */
const WORK = new Set([
  'FunctionCall',
  'EvaluateScript',
  'RunMicrotasks',
  'TimerFire',
  'EventDispatch',
  'MinorGC',
  'MajorGC',
]);

/** The ms of processor time that scripts of a page take from one frame to the next, for so many seconds. */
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
    traceEvents.filter((event) => event.ph === 'X' && event.pid === pid && event.tid === tid && WORK.has(event.name)),
  );
  const frames = marks.map(() => 0);
  let frame = 0;
  for (const { ts, dur = 0, tdur = 0 } of work) {
    while (frame < marks.length && (marks[frame] as TraceEvent).ts < ts + dur) frame++;
    frames[frame - 1] = (frames[frame - 1] ?? 0) + tdur / 1_000;
  }
  return frames.slice(1, -1);
}

/** Those that are not part of another. */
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

/** ms from the press on the time line to the picture of that time: at some places from the beginning to the end. */
export function measureScrubs(page: Page, places: number): Promise<readonly number[]> {
  return page.getByRole('slider', { name: 'Playback position' }).evaluate(async (slider: HTMLInputElement, places) => {
    const frame = (): Promise<number> => new Promise((resolve) => void requestAnimationFrame(resolve));
    const times: number[] = [];
    for (let place = 0; place < places; place++) {
      const [min, max] = [Number(slider.min), Number(slider.max)];
      await frame();
      const start = performance.now();
      slider.valueAsNumber = min + ((max - min) * place) / places;
      slider.dispatchEvent(new Event('input', { bubbles: true }));
      await frame(); // which draws that time
      await frame();
      times.push(performance.now() - start);
    }
    return times;
  }, places);
}

/** ms from the opening of a page, which draws nothing, until datagrams move in it. */
export async function measureOpening(page: Page, url: string): Promise<number> {
  await page.goto(url);
  const first = await page.waitForFunction(
    () =>
      (performance.getEntriesByName('frame') as PerformanceMark[]).find(({ detail }) => (detail as number[]).length > 1)
        ?.startTime,
  );
  return (await first.jsonValue()) as number;
}

/** Bytes that a page holds after a collection: objects, buffers and elements. */
export async function measureMemory(session: CDPSession): Promise<number> {
  for (let time = 0; time < 2; time++) await session.send('HeapProfiler.collectGarbage'); // elements go with the second
  // Newer browsers report more than the types know.
  const usage = (await session.send('Runtime.getHeapUsage')) as Record<string, number>;
  return (usage['usedSize'] ?? 0) + (usage['embedderHeapUsedSize'] ?? 0) + (usage['backingStorageSize'] ?? 0);
}

/** The value that a share of all does not exceed. */
export function percentile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.min(values.length - 1, Math.floor(values.length * share))] ?? Number.NaN;
}
