// Entry point of the web UI that a server provides. The playground has its own entry point in playground/main.tsx.

import { render } from 'preact';
import { createHttpApi } from './api/http-api.js';
import { App } from './app.js';
import { trackBrowserState } from './route.js';
import { installTextEscaping } from './ui/text.js';

installTextEscaping();
trackBrowserState();
render(<App api={createHttpApi()} />, document.body);
