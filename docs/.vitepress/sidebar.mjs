import { readFileSync } from 'node:fs';
import path from 'node:path';

import { API_NAVIGATION, PAGES } from './paths.mjs';

/** The group with which the API reference starts. Unlike the others, it is expanded in the sidebar. */
export const FIRST_API_GROUP = 'Start here';

/** Matches a table row or a list item that starts with a link. */
const ENTRY = /^(?:[|*-]|\d+\.) *\**\[([^\]]+)\]\(([^)]+)\)/gmu;

/** Returns one group for each section of docs/README.md that lists pages. */
export function docsSidebar() {
  const [, ...sections] = readFileSync(path.join(PAGES, 'docs/index.md'), 'utf8').split(/^## /mu);
  return sections
    .map((section) => ({
      text: section.slice(0, section.indexOf('\n')),
      collapsed: false,
      items: [...section.matchAll(ENTRY)].map(([, text, link]) => ({ text: text.replaceAll('`', ''), link })),
    }))
    .filter(({ items }) => items.length > 0);
}

export function apiSidebar() {
  return JSON.parse(readFileSync(API_NAVIGATION, 'utf8')).map(apiItem);
}

function apiItem({ title, path: page, children }) {
  return {
    text: title,
    ...(page ? { link: `/api/${page}` } : {}),
    ...(children ? { collapsed: !page && title !== FIRST_API_GROUP, items: children.map(apiItem) } : {}),
  };
}
