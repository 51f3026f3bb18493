/** Serves the console (src/console) from files of this package. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';

import { CODE_DIRECTORY } from '../../host/package-files.ts';
import { sendResponse } from './responses.ts';

const DIRECTORY = new URL('console/', CODE_DIRECTORY);

const FILES: Readonly<Record<string, { readonly name: string; readonly type: string }>> = {
  '/': { name: 'index.html', type: 'text/html; charset=utf-8' },
  '/console/page.js': { name: 'page.js', type: 'text/javascript; charset=utf-8' },
  '/console/style.css': { name: 'style.css', type: 'text/css; charset=utf-8' },
  '/console/icon.svg': { name: 'icon.svg', type: 'image/svg+xml' },
};

/** The paths of the console's static files. They contain no cluster data, so they need no authentication. */
export const CONSOLE_PATHS = Object.keys(FILES);

/**
 * The content of each file by its path; null if the file is not built. The files are read when this module
 * loads, because the package may be replaced or removed while the node runs.
 */
const CONTENTS = new Map(Object.entries(FILES).map(([path, { name }]) => [path, readConsoleFile(name)]));

function readConsoleFile(name: string): Buffer | null {
  try {
    return readFileSync(new URL(name, DIRECTORY));
  } catch {
    return null;
  }
}

/**
 * The Content-Security-Policy of the console. Scripts and styles must come from this node, and strings cannot
 * be injected as code. The page may connect to any address, because members can be anywhere and can change.
 */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  'connect-src http: https: ws: wss:',
  "require-trusted-types-for 'script'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/**
 * Returns true if the request is for a file of the console. For `/` this requires `Accept: text/html`, which
 * browsers send; curl gets the list of paths instead.
 */
export function isConsoleRequest({ headers }: IncomingMessage, path: string): boolean {
  return path === '/' ? headers.accept?.includes('text/html') === true : FILES[path] !== undefined;
}

export function serveConsole(response: ServerResponse, path: string): void {
  const file = FILES[path];
  const bytes = CONTENTS.get(path);
  if (!file || !bytes) return sendResponse(response, 404, `${path} has not been built: run npm run build\n`);
  response.setHeader('content-security-policy', CONTENT_SECURITY_POLICY);
  response.setHeader('referrer-policy', 'no-referrer');
  sendResponse(response, 200, bytes, file.type);
}
