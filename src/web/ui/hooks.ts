import { effect, type ReadonlySignal, useSignal } from '@preact/signals';
import { useCallback, useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { describeError, isLost } from '../api/api.js';
import { isPageSeen } from '../route.js';
import { readableText } from './text.js';

/** What the server answered last, asked for again and again. */
interface Poll<T> {
  /** Undefined until the first answer. */
  readonly answer: ReadonlySignal<T | undefined>;
  /** Why the last question was refused; empty: it was not, or nobody answered at all, which the view shows for all its parts. */
  readonly error: ReadonlySignal<string>;
  /** Asks at once, e.g. after a command. */
  refresh(): void;
}

/** Asks `period` ms after each answer while the component is there and the page is seen. A change of `subject` begins anew. */
export function usePoll<T>(ask: (signal: AbortSignal) => Promise<T>, period: number, subject: unknown): Poll<T> {
  const [answer, error] = [useSignal<T | undefined>(undefined), useSignal('')];
  const latestAsk = useRef(ask);
  latestAsk.current = ask;
  const refresh = useRef(() => {});
  useEffect(() => {
    const stop = new AbortController();
    const question = async (): Promise<void> => {
      try {
        const value = await latestAsk.current(stop.signal);
        if (stop.signal.aborted) return;
        answer.value = value;
        error.value = '';
      } catch (failure) {
        if (!stop.signal.aborted) error.value = isLost(failure) ? '' : describeError(failure);
      }
    };
    refresh.current = () => void question();
    void repeat(question, period, stop.signal);
    return () => stop.abort();
  }, [subject, period, answer, error]);
  return { answer, error, refresh: () => refresh.current() };
}

async function repeat(act: () => Promise<void>, period: number, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    if (isPageSeen.value) await act();
    await new Promise((resolve) => void setTimeout(resolve, period));
  }
}

/** The value of a signal, read at most every `period` ms: for what is costly to draw, or changes too quickly to be read. */
export function useSampled<T>(source: ReadonlySignal<T>, period: number): T {
  const sample = useSignal(source.peek());
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const stop = effect(() => {
      void source.value;
      timer ??= setTimeout(() => {
        timer = undefined;
        sample.value = source.peek();
      }, period);
    });
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, [source, period, sample]);
  return sample.value;
}

/** Calls `onFrame` with the ms since the call before, whenever the browser draws. */
export function useFrames(onFrame: (elapsed: number) => void): void {
  useEffect(() => {
    let last = performance.now();
    const next = (now: number): void => {
      frame = requestAnimationFrame(next);
      onFrame(Math.max(0, now - last));
      last = now;
    };
    let frame = requestAnimationFrame(next);
    return () => cancelAnimationFrame(frame);
  }, [onFrame]);
}

const PROGRAM = 'Peerster';

/** Names what is shown in the browser's tab. */
export function useTitle(...parts: readonly string[]): void {
  const title = readableText([...parts.filter(Boolean), PROGRAM].join(' · '));
  useEffect(() => {
    document.title = title;
    return () => void (document.title = PROGRAM);
  }, [title]);
}

/** Pixels from the end that still count as the end. */
const TOLERANCE = 24;

interface ScrollPlace<T extends HTMLElement> {
  readonly ref: { current: T | null };
  readonly onScroll: () => void;
  readonly toEnd: () => void;
}

/**
 * The place of the reader in a list that grows at both ends: at its end he sees what comes; elsewhere what he reads stays where it is. To be called
 * in the component that draws the list. `onEnd`: whether he is at the end now.
 */
export function useScrollPlace<T extends HTMLElement>(onEnd: (isAtEnd: boolean) => void): ScrollPlace<T> {
  const ref = useRef<T>(null);
  const place = useRef<{ readonly isAtEnd: boolean; readonly element?: HTMLElement; readonly top?: number }>({
    isAtEnd: true,
  });
  const onScroll = useCallback(() => {
    const list = ref.current;
    if (list === null) return;
    const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < TOLERANCE;
    const element = isAtEnd ? undefined : firstSeen(list);
    place.current = element === undefined ? { isAtEnd } : { isAtEnd, element, top: element.offsetTop };
    onEnd(isAtEnd);
  }, [onEnd]);
  useLayoutEffect(() => {
    const list = ref.current;
    const { isAtEnd, element, top = 0 } = place.current;
    if (list === null) return;
    if (isAtEnd) list.scrollTop = list.scrollHeight;
    else if (element?.isConnected === true && element.offsetTop !== top) {
      list.scrollTop += element.offsetTop - top;
      place.current = { isAtEnd, element, top: element.offsetTop };
    }
  });
  const toEnd = useCallback(() => {
    place.current = { isAtEnd: true };
    if (ref.current !== null) ref.current.scrollTop = ref.current.scrollHeight;
    onEnd(true);
  }, [onEnd]);
  return { ref, onScroll, toEnd };
}

/** The first entry that is in view. */
function firstSeen(list: HTMLElement): HTMLElement | undefined {
  return [...list.querySelectorAll<HTMLElement>('li')].find(
    ({ offsetTop, offsetHeight }) => offsetTop + offsetHeight > list.scrollTop,
  );
}

interface FileDrop<T extends HTMLElement> {
  /** The element that takes files. */
  readonly ref: { current: T | null };
  /** Whether files are held over it. */
  readonly isOver: ReadonlySignal<boolean>;
}

/** Takes files that are dropped on an element. `onDrop`: with the number of directories among them, which browsers do not read as files. */
export function useFileDrop<T extends HTMLElement>(
  onDrop: (files: readonly File[], directories: number) => void,
): FileDrop<T> {
  const ref = useRef<T>(null);
  const isOver = useSignal(false);
  const latest = useRef(onDrop);
  latest.current = onDrop;
  useEffect(() => {
    const listening = new AbortController();
    const listen = (kind: 'dragover' | 'dragleave' | 'drop', act: (event: DragEvent) => void): void =>
      ref.current?.addEventListener(kind, act, { signal: listening.signal });
    listen('dragover', (event) => {
      event.preventDefault(); // which allows the drop
      isOver.value = true;
    });
    listen('dragleave', () => (isOver.value = false));
    listen('drop', (event) => {
      event.preventDefault();
      isOver.value = false;
      const items = [...(event.dataTransfer?.items ?? [])];
      const directories = items.filter((item) => item.webkitGetAsEntry()?.isDirectory === true);
      const files = items.filter((item) => !directories.includes(item)).flatMap((item) => item.getAsFile() ?? []);
      latest.current(files, directories.length);
    });
    return () => listening.abort();
  }, [isOver]);
  return { ref, isOver };
}

/** Whether the element that has the focus needs the key itself: all keys to write, the space bar to press a button. */
export function isKeyTaken({ target, key }: KeyboardEvent): boolean {
  if (!(target instanceof Element)) return false;
  const writes = 'textarea, select, dialog *, input:not([type=range], [type=checkbox], [type=radio])';
  return target.matches(writes) || (key === ' ' && target.matches('button, summary, a, input:not([type=range])'));
}
