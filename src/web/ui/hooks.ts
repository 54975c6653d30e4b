// Shared Preact hooks for polling, throttling, animation frames, the document title, scroll anchoring and file drops.

import { effect, type ReadonlySignal, useSignal } from '@preact/signals';
import { useCallback, useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { escapeForPage } from '../../text/escape.js';
import { describeError, isConnectionError } from '../api/api.js';
import { isPageVisible } from '../route.js';

/** The latest result of a periodically repeated request. */
interface Poll<T> {
  /** The latest response, or undefined until the first response arrives. */
  readonly response: ReadonlySignal<T | undefined>;
  /**
   * Error message if the latest request failed, or an empty string. Connection errors are omitted because the
   * connection banner reports them.
   */
  readonly error: ReadonlySignal<string>;
  /** Sends a request immediately, for example after a command. */
  refresh(): void;
}

/**
 * Polls the server while the component is mounted and the tab is visible.
 *
 * @param period Delay between a response and the next request, in milliseconds.
 * @param subject Identifies what is being polled. Polling restarts when this value changes.
 */
export function usePoll<T>(request: (signal: AbortSignal) => Promise<T>, period: number, subject: unknown): Poll<T> {
  const [response, error] = [useSignal<T | undefined>(undefined), useSignal('')];
  const latestRequest = useRef(request);
  latestRequest.current = request;
  const refresh = useRef(() => {});
  useEffect(() => {
    const stop = new AbortController();
    const poll = async (): Promise<void> => {
      try {
        const value = await latestRequest.current(stop.signal);
        if (stop.signal.aborted) return;
        response.value = value;
        error.value = '';
      } catch (failure) {
        if (!stop.signal.aborted) error.value = isConnectionError(failure) ? '' : describeError(failure);
      }
    };
    refresh.current = () => void poll();
    void repeat(poll, period, stop.signal);
    // Polling pauses while the tab is hidden, so the response is out of date when the tab becomes visible again.
    let wasVisible = true;
    const unsubscribe = isPageVisible.subscribe((isVisible) => {
      if (isVisible && !wasVisible) void poll();
      wasVisible = isVisible;
    });
    return () => {
      unsubscribe();
      stop.abort();
    };
  }, [subject, period, response, error]);
  return { response, error, refresh: () => refresh.current() };
}

async function repeat(action: () => Promise<void>, period: number, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    if (isPageVisible.value) await action();
    await new Promise((resolve) => void setTimeout(resolve, period));
  }
}

/**
 * Returns a signal's value, updated at most every `period` milliseconds. Use this for values that are expensive to
 * render or change too quickly to read.
 */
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

/** Calls `onFrame` on every animation frame with the time since the previous frame, in milliseconds. */
export function useAnimationFrame(onFrame: (elapsed: number) => void): void {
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

const APP_NAME = 'Peerster';

/** Sets the document title while the component is mounted. */
export function useTitle(...parts: readonly string[]): void {
  const title = escapeForPage([...parts.filter(Boolean), APP_NAME].join(' · '));
  useEffect(() => {
    document.title = title;
    return () => void (document.title = APP_NAME);
  }, [title]);
}

/** Maximum distance from the bottom at which a list counts as scrolled to the end, in pixels. */
const SCROLL_END_TOLERANCE_PX = 24;

interface ScrollAnchor<T extends HTMLElement> {
  readonly ref: { current: T | null };
  readonly onScroll: () => void;
  readonly toEnd: () => void;
}

/**
 * Anchors the scroll position of a list that grows at both ends. A list that is scrolled to the end stays at the end.
 * Otherwise, the first visible item stays in place. Call this hook in the component that renders the list.
 *
 * @param onEnd Called after scrolling, with true if the list is at the end.
 * @param hasLater Returns whether items after the last one have yet to be loaded, in which case that item is not the end.
 */
export function useScrollAnchor<T extends HTMLElement>(
  onEnd: (isAtEnd: boolean) => void,
  hasLater: () => boolean,
): ScrollAnchor<T> {
  const ref = useRef<T>(null);
  const anchor = useRef<{ readonly isAtEnd: boolean; readonly element?: HTMLElement; readonly top?: number }>({
    isAtEnd: true,
  });
  const onScroll = useCallback(() => {
    const list = ref.current;
    if (list === null) return;
    const isAtEnd = !hasLater() && list.scrollHeight - list.scrollTop - list.clientHeight < SCROLL_END_TOLERANCE_PX;
    const element = isAtEnd ? undefined : firstVisibleItem(list);
    anchor.current = element === undefined ? { isAtEnd } : { isAtEnd, element, top: element.offsetTop };
    onEnd(isAtEnd);
  }, [onEnd, hasLater]);
  useLayoutEffect(() => {
    const list = ref.current;
    const { isAtEnd, element, top = 0 } = anchor.current;
    if (list === null) return;
    if (isAtEnd) list.scrollTop = list.scrollHeight;
    else if (element?.isConnected === true && element.offsetTop !== top) {
      list.scrollTop += element.offsetTop - top;
      anchor.current = { isAtEnd, element, top: element.offsetTop };
    }
  });
  const toEnd = useCallback(() => {
    anchor.current = { isAtEnd: true };
    if (ref.current !== null) ref.current.scrollTop = ref.current.scrollHeight;
    onEnd(true);
  }, [onEnd]);
  return { ref, onScroll, toEnd };
}

/** Returns the first list item that is at least partially visible. */
function firstVisibleItem(list: HTMLElement): HTMLElement | undefined {
  return [...list.querySelectorAll<HTMLElement>('li')].find(
    ({ offsetTop, offsetHeight }) => offsetTop + offsetHeight > list.scrollTop,
  );
}

interface FileDrop<T extends HTMLElement> {
  /** Ref to attach to the drop target. */
  readonly ref: { current: T | null };
  /** Whether files are being dragged over the drop target. */
  readonly isOver: ReadonlySignal<boolean>;
}

/**
 * Makes an element a drop target for files.
 *
 * @param onDrop Called with the dropped files and the number of dropped directories, which are skipped.
 */
export function useFileDrop<T extends HTMLElement>(
  onDrop: (files: readonly File[], directories: number) => void,
): FileDrop<T> {
  const ref = useRef<T>(null);
  const isOver = useSignal(false);
  const latest = useRef(onDrop);
  latest.current = onDrop;
  useEffect(() => {
    const listening = new AbortController();
    const listen = (kind: 'dragover' | 'dragleave' | 'drop', action: (event: DragEvent) => void): void =>
      ref.current?.addEventListener(kind, action, { signal: listening.signal });
    listen('dragover', (event) => {
      event.preventDefault(); // Preventing the default action marks the element as a valid drop target.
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

/**
 * Reports whether the focused element handles a key itself. Text fields handle all keys, and buttons handle the space
 * bar.
 */
export function isKeyHandledByTarget({ target, key }: KeyboardEvent): boolean {
  if (!(target instanceof Element)) return false;
  const textInputs = 'textarea, select, dialog *, input:not([type=range], [type=checkbox], [type=radio])';
  return target.matches(textInputs) || (key === ' ' && target.matches('button, summary, a, input:not([type=range])'));
}
