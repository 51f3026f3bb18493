/**
 * The optional peer dependencies of the SDK. For each of them, both packages export a store under the
 * library's name.
 */
export const STORES = ['express-session', 'express-rate-limit', 'keyv'];

/**
 * The directories in `dist/client` whose `index.js` both packages export as a subpath, named after the
 * directory.
 */
export const SUBPATH_DIRECTORIES = ['import', 'msgpack', ...STORES.map((name) => `stores/${name}`)];
