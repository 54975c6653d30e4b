import { EMULATOR_PROGRAM } from '../playground/emulator-api.js';
import type { Challenge } from './challenges.js';
import type { Judgment, StrategyAnswer, StrategyMistake } from './judge.js';

/** Put in by scripts/build/page.mjs: the script of the frame. */
declare const STRATEGY_FRAME: string;

/** Ms for which the strategy may keep its thread to itself. */
const LONGEST_CALL = 3_000;

/**
 * Plays a strategy by its text, in a worker of a frame that has no origin: so it reaches neither the network nor this page, nor what the page has stored. What
 * comes back may be made up by the strategy, and is shown as text only.
 */
export async function playStrategy(source: string, challenge: Challenge): Promise<Judgment | StrategyMistake> {
  // The strategy comes first, so that errors have the numbers of its lines.
  const program = new Blob([
    `function peersterStrategy(exports) {"use strict";${toScript(source)}\n}\n`,
    EMULATOR_PROGRAM,
  ]);
  const frame = document.createElement('iframe');
  frame.hidden = true;
  frame.setAttribute('sandbox', 'allow-scripts');
  frame.srcdoc = `<meta http-equiv="Content-Security-Policy" content="connect-src 'none'"><script>${STRATEGY_FRAME}</script>`;
  const { port1, port2 } = new MessageChannel();
  frame.addEventListener('load', () => frame.contentWindow?.postMessage({ program, challenge }, '*', [port2]));
  document.body.append(frame);
  const stop = new AbortController();
  try {
    return await awaitAnswer(port1, frame, stop);
  } finally {
    stop.abort();
    port1.close();
    frame.remove(); // ends its worker, also within an endless loop
  }
}

/** The answer of the worker, or of the frame where the strategy cannot be read. */
function awaitAnswer(
  port: MessagePort,
  frame: HTMLIFrameElement,
  { signal }: AbortController,
): Promise<Judgment | StrategyMistake> {
  return new Promise((resolve) => {
    let timer: ReturnType<typeof setTimeout>;
    const tooLong = (): void =>
      resolve({ message: `timed out after ${LONGEST_CALL / 1_000} s waiting for a strategy callback to return` });
    port.addEventListener('message', ({ data }: MessageEvent<StrategyAnswer>) => {
      clearTimeout(timer);
      if (data === 'going on') timer = setTimeout(tooLong, LONGEST_CALL);
      else resolve(data);
    });
    port.start();
    addEventListener(
      'message',
      ({ source, data }) => source === frame.contentWindow && resolve(data as StrategyMistake),
      {
        signal,
      },
    );
  });
}

/** A module as the body of a function, line by line: what it exports becomes a property of `exports`. */
function toScript(source: string): string {
  return source
    .replace(/(^|;\s*)export default\b/m, '$1exports.default =')
    .replace(/(^|;\s*)export const (\w+)\s*=/gm, '$1const $2 = exports.$2 =');
}
