/** Writes the Markdown from which VitePress builds the site. */
import { rmSync } from 'node:fs';

import { generateApiReference } from './api-reference.mjs';
import { collectPages } from './collect-pages.mjs';
import { PAGES } from './paths.mjs';

rmSync(PAGES, { recursive: true, force: true });
collectPages(['README.md', 'docs/README.md', 'CONTRIBUTING.md']);
await generateApiReference();
