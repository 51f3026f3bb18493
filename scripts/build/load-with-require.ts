import { createRequire } from 'node:module';
import type { Plugin } from 'esbuild';

const NAMESPACE = 'required';

/**
 * Returns a plugin of esbuild that makes a bundle of ES modules load these CommonJS packages with `require`.
 * For an `import`, Node.js first scans their source for the names of exports: 80 ms of processor time for
 * `ws` alone.
 */
export function loadWithRequire(packages: readonly string[]): Plugin {
  return {
    name: 'load with require',
    setup(bundler) {
      const filter = new RegExp(`^(${packages.join('|')})$`);
      bundler.onResolve({ filter }, ({ path }) => ({ path, namespace: NAMESPACE }));
      bundler.onLoad({ filter, namespace: NAMESPACE }, ({ path }) => {
        const names = Object.keys(createRequire(import.meta.url)(path)).filter((name) => name !== 'default');
        return {
          contents: `import { createRequire } from 'node:module';
            export const { ${names.join(', ')} } = createRequire(import.meta.url)('${path}');`,
        };
      });
    },
  };
}
