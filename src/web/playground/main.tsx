// Entry point of the playground, a self-contained build of the web UI that includes the emulator and needs no server.

import { render } from 'preact';
import type { Api } from '../api/api.js';
import { App } from '../app.js';
import { route, trackBrowserState } from '../route.js';
import { STRATEGY_FRAGMENT, StrategyEditor } from '../strategy-editor/strategy-editor.js';
import { installTextEscaping } from '../ui/text.js';
import { createEmulatorApi } from './emulator-api.js';

installTextEscaping();
trackBrowserState();
const api = createEmulatorApi();
// Expose the API client as `peerster` for use in the browser console.
Object.assign(globalThis, { peerster: api });
render(<Playground api={api} />, document.body);

function Playground({ api }: { readonly api: Api }) {
  const fragment = `#${route.value.page}`;
  return fragment.startsWith(STRATEGY_FRAGMENT) ? <StrategyEditor fragment={fragment} /> : <App api={api} />;
}
