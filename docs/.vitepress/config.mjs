import { readFileSync } from 'node:fs';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';

import { PAGES, ROOT, SITE } from './paths.mjs';
import { search } from './search.mjs';
import { apiSidebar, docsSidebar } from './sidebar.mjs';

const { homepage } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8'));

export default defineConfig({
  title: 'Quorate',
  description: 'A replicated key-value store for configuration, locks and queues.',
  // GitHub Pages serves a repository's site under its name.
  base: '/quorate/',
  srcDir: PAGES,
  outDir: SITE,
  // Share the sidebars in one file instead of repeating them in every page.
  metaChunk: true,
  // Prefetching would download every page of the sidebar on the first visit.
  router: { prefetchLinks: false },
  // The search index is large, but the browser loads it only on demand.
  vite: { build: { chunkSizeWarningLimit: 2_000 } },
  ignoreDeadLinks: 'localhostLinks',
  transformPageData({ relativePath, frontmatter }) {
    // Help texts need the width of the outline. The page starts with its own table of the commands.
    if (relativePath === 'docs/reference/commands.md') {
      Object.assign(frontmatter, { aside: false, pageClass: 'command-reference' });
    }
  },
  // Render as GitHub does: the same anchors, and no special meaning for braces.
  markdown: {
    anchor: { slugify: slug },
    attrs: { disable: true },
    config(markdown) {
      for (const name of ['text', 'code_inline']) {
        const render = markdown.renderer.rules[name];
        markdown.renderer.rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
      }
    },
  },
  themeConfig: {
    nav: [
      { text: 'Documentation', link: '/docs/', activeMatch: '^/docs/' },
      { text: 'API', link: '/api/quorate-kv/', activeMatch: '^/api/' },
      { text: 'Examples', link: '/examples/', activeMatch: '^/examples/' },
      { text: 'Contributing', link: '/CONTRIBUTING' },
      { text: 'GitHub', link: homepage.replace('#readme', '') },
    ],
    sidebar: { '/api/': apiSidebar(), '/': docsSidebar() },
    outline: [2, 3],
    search,
  },
});
