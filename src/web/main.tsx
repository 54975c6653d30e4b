// Entry point of the web UI when it is served by a node or a network server. The playground has its own entry point in
// playground/main.tsx.

import { render } from 'preact';
import { createHttpApi } from './api/http-api.js';
import { App } from './app.js';
import { trackBrowserState } from './route.js';
import { installTextEscaping } from './ui/text.js';

installTextEscaping();
trackBrowserState();
render(<App api={createHttpApi()} />, document.body);
