// Entry point of the web UI when it is served by a node or a network server. The playground has its own entry point in
// playground/main.tsx.

import { render } from 'preact';
import { App } from './app.js';
import { createHttpApi } from './http-api.js';
import { trackBrowserState } from './route.js';
import { installTextEscaping } from './ui/text.js';

installTextEscaping();
trackBrowserState();
render(<App api={createHttpApi()} />, document.body);
