// Entry point of the web UI that a server provides. The playground has its own entry point in playground/main.tsx.

import { render } from 'preact';
import { createHttpApi } from './api/http-api.js';
import { App } from './app.js';
import { followBrowser } from './route.js';
import { makeTextsReadable } from './ui/text.js';

makeTextsReadable();
followBrowser();
render(<App api={createHttpApi()} />, document.body);
