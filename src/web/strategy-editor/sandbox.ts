// Runs untrusted strategy code in a sandbox. The code runs in a worker inside an iframe that has an opaque origin and a
// Content Security Policy that blocks connections. A heartbeat from the worker detects infinite loops.

import type { Challenge } from './challenges.js';
import type { EvaluationMessage, StrategyError, StrategyEvaluation } from './evaluate.js';
import { findRejectedLine, findSyntaxError, toFunction } from './source.js';

/** Source code of the iframe's script, injected by scripts/build/page.mjs. */
declare const STRATEGY_FRAME: string;

/** Maximum time between heartbeats from the worker while the custom strategy runs, in milliseconds. */
const HEARTBEAT_TIMEOUT_MS = 3_000;
/** Maximum duration of a run, in milliseconds. A typical run takes a few seconds, or longer on a slow device. */
const RUN_TIMEOUT_MS = 60_000;

const CANCELED: StrategyError = { message: 'the run was canceled' };

/**
 * Evaluates a strategy's source code in a sandbox that cannot access the network, this page or its storage. The
 * strategy can forge the result, so callers must display the result only as text.
 *
 * @param workerSource Source code of the worker that runs the strategy in the emulator.
 * @param onProgress Called with the number of strategies that have finished.
 * @param signal Stops the evaluation, which then resolves to an error.
 */
export async function evaluateInSandbox(
  workerSource: string,
  source: string,
  challenge: Challenge,
  onProgress: (finished: number) => void,
  signal: AbortSignal,
): Promise<StrategyEvaluation | StrategyError> {
  const syntaxError = await findSyntaxError(source);
  if (syntaxError !== undefined) return syntaxError;
  if (signal.aborted) return CANCELED;
  // The strategy comes first so that line numbers in errors match the editor.
  const program = new Blob([toFunction('peersterStrategy', source), workerSource]);
  const frame = document.createElement('iframe');
  frame.hidden = true;
  frame.setAttribute('sandbox', 'allow-scripts');
  frame.srcdoc = `<meta http-equiv="Content-Security-Policy" content="connect-src 'none'"><script>${STRATEGY_FRAME}</script>`;
  const { port1, port2 } = new MessageChannel();
  frame.addEventListener('load', () => frame.contentWindow?.postMessage({ program, challenge }, '*', [port2]));
  document.body.append(frame);
  const stop = new AbortController();
  try {
    const result = await awaitResult(port1, frame, onProgress, AbortSignal.any([signal, stop.signal]));
    if (!('message' in result)) return result;
    const message = result.message.replace(/^the strategy: /, '');
    return { message, line: result.line ?? findRejectedLine(source, message) };
  } finally {
    stop.abort();
    port1.close();
    frame.remove(); // Removing the iframe terminates its worker, even in an infinite loop.
  }
}

/** Waits for the worker's result, an uncaught error reported by the iframe, a heartbeat timeout or cancellation. */
function awaitResult(
  port: MessagePort,
  frame: HTMLIFrameElement,
  onProgress: (finished: number) => void,
  signal: AbortSignal,
): Promise<StrategyEvaluation | StrategyError> {
  return new Promise((resolve) => {
    let timer: ReturnType<typeof setTimeout>;
    const onTimeout = (): void =>
      resolve({
        message: `timed out after ${HEARTBEAT_TIMEOUT_MS / 1_000} s waiting for a strategy callback to return; check for an infinite loop, or run the strategy again if this device is busy`,
      });
    port.addEventListener(
      'message',
      ({ data }: MessageEvent<EvaluationMessage>) => {
        clearTimeout(timer);
        if (data === 'setup') return;
        if (typeof data !== 'number') return resolve(data);
        // The emulator's setup and the built-in strategies can take long on a slow device, but they cannot hang.
        if (data === 0) timer = setTimeout(onTimeout, HEARTBEAT_TIMEOUT_MS);
        onProgress(data);
      },
      { signal },
    );
    // This timeout also covers a worker that never starts, or that sends heartbeats forever.
    const message = `timed out after ${RUN_TIMEOUT_MS / 1_000} s; unless this device is too slow, check for slow callbacks, and for timers or messages that trigger each other without end`;
    setTimeout(() => resolve({ message }), RUN_TIMEOUT_MS);
    signal.addEventListener('abort', () => resolve(CANCELED));
    port.start();
    addEventListener(
      'message',
      ({ source, data }) => source === frame.contentWindow && resolve(data as StrategyError),
      { signal },
    );
  });
}
