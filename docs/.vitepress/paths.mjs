import path from 'node:path';

export const ROOT = path.resolve(import.meta.dirname, '../..');

/**
 * The input of VitePress: the collected pages, in the layout of the repository, and the API reference in
 * `api`.
 */
export const PAGES = path.join(ROOT, 'docs/dist/pages');
export const SITE = path.join(ROOT, 'docs/dist/site');
export const API_NAVIGATION = path.join(ROOT, 'docs/dist/api-navigation.json');
