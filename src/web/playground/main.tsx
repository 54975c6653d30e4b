// Entry point of the playground, a self-contained build of the web UI that includes the emulator and needs no server.

import { render } from 'preact';
import type { Api } from '../api/api.js';
import { App } from '../app.js';
import { Header } from '../header.js';
import { reopenReplay } from '../network/replay-view.js';
import { route, STRATEGY_FRAGMENT, trackBrowserState } from '../route.js';
import { StrategyEditor } from '../strategy-editor/strategy-editor.js';
import { installTextEscaping } from '../ui/text.js';
import { createEmulatorApi, EMULATOR_SOURCE } from './emulator-api.js';

installTextEscaping();
reopenReplay();
trackBrowserState();
const api = createEmulatorApi();
// Expose the API client as `peerster` for use in the browser console.
Object.assign(globalThis, { peerster: api });
render(<Playground api={api} />, document.body);

function Playground({ api }: { readonly api: Api }) {
  if (!`#${route.value.page}`.startsWith(STRATEGY_FRAGMENT)) return <App api={api} />;
  // If a server served the playground, the header leads back to that server's networks.
  const isServed = document.querySelector<HTMLMetaElement>('meta[name="services"]')?.content !== '';
  return (
    <>
      <Header api={api} currentRoute={route.value} home={isServed ? './' : ''} />
      <StrategyEditor workerSource={EMULATOR_SOURCE} />
    </>
  );
}
