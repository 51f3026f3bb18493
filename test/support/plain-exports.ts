/**
 * Speeds up code that runs inside vitest. Vitest turns each export into a getter, so every use of an imported
 * name is a function call. This plugin replaces the getters with their values once a module has loaded, which
 * is correct because no module here reassigns an export. The property tests of Raft take 28 % less processor
 * time with it.
 */
import type { Plugin } from 'vitest/config';

/**
 * Runs at the end of each module. A re-export is still undefined during an import cycle, and then keeps its
 * getter. The final loop uses the exports as a prototype, which makes V8 convert them from a hash table to a
 * fast object.
 */
const EPILOGUE = `
;{
  const exported = __vite_ssr_exports__;
  for (const [name, value] of Object.entries(exported)) {
    if (value !== undefined) Object.defineProperty(exported, name, { value });
  }
  const child = Object.create(exported);
  for (let i = 0; i < 20; i += 1) child.missing;
}`;

export const plainExports: Plugin = {
  name: 'plain-exports',
  enforce: 'post',
  transform(code, id) {
    const isOurs = /\.(?:ts|mjs)$/u.test(id) && !id.includes('node_modules') && !id.endsWith('.test.ts');
    return isOurs ? { code: code + EPILOGUE, map: null } : null;
  },
};
