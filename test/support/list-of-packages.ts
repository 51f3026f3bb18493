import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';

interface Property {
  readonly name: string;
  readonly value: string;
}

interface Component {
  readonly 'bom-ref': string;
  readonly name: string;
  readonly version: string;
  readonly properties: readonly Property[];
}

interface Edges {
  readonly ref: string;
  readonly dependsOn: readonly string[];
}

/** An entry of the lockfile. */
interface LockedPackage {
  readonly devDependencies?: object;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

const DEVELOPMENT = 'cdx:npm:package:development';

/** The package with the SDK alone (pack-client.ts), and the packages whose code it installs or bundles. */
export const CLIENT = { name: 'quorate-kv-client', contains: ['@exodus/bytes', 'croner', 'msgpackr', 'ws'] };

/**
 * Returns the packages whose code an installation contains, as CycloneDX in JSON: the dependencies, and the
 * development dependencies that the build has copied into `dist/` (bundle.ts). `root` is the root of the
 * repository, after a build. `part` is the package to describe, if not `quorate-kv`.
 */
export async function listOfPackages(root: string, part?: typeof CLIENT): Promise<string> {
  const args = ['sbom', '--package-lock-only', '--sbom-format', 'cyclonedx'];
  const { stdout } = await promisify(execFile)('npm', args, { cwd: root, maxBuffer: 64 * 1024 * 1024 });
  const list = JSON.parse(stdout);
  const lock = JSON.parse(await readFile(path.join(root, 'package-lock.json'), 'utf8'));
  const own = list.metadata.component;
  const installed = reachable(own['bom-ref'], list.dependencies, neverInstalled(lock.packages));
  const lines = new Set((await readFile(path.join(root, 'dist/licenses.txt'), 'utf8')).split('\n'));

  const all: readonly Component[] = list.components;
  const components = all
    .filter(({ 'bom-ref': ref, name, version }) => installed.has(ref) || lines.has(`${name} ${version}`))
    .filter(({ name }) => part?.contains.includes(name) ?? true)
    .map((component) => {
      const properties = component.properties.filter(({ name }) => name !== DEVELOPMENT);
      const isBundled = properties.length < component.properties.length;
      return { ...component, properties, ...(isBundled ? { scope: 'required' } : {}) };
    });
  const refs = new Set([own['bom-ref'], ...components.map(({ 'bom-ref': ref }) => ref)]);
  const graph: readonly Edges[] = list.dependencies;
  const dependencies = graph
    .filter(({ ref }) => refs.has(ref))
    .map(({ ref, dependsOn }) => ({ ref, dependsOn: dependsOn.filter((each) => refs.has(each)) }));
  // npm uses the directory name as the package name.
  const ownName = part?.name ?? 'quorate-kv';
  const purl = `pkg:npm/${ownName}@${own.version}`;
  const metadata = { ...list.metadata, component: { ...own, name: ownName, purl } };
  return `${JSON.stringify({ ...list, metadata, components, dependencies }, null, 2)}\n`;
}

/**
 * Returns the dependencies that npm does not install with a package, as `name > dependency`: those for
 * development, and optional peers.
 */
function neverInstalled(packages: Readonly<Record<string, LockedPackage>>): Set<string> {
  return new Set(
    Object.entries(packages).flatMap(([dir, { devDependencies = {}, peerDependenciesMeta = {} }]) => {
      const name = dir.split('node_modules/').at(-1);
      const peers = Object.keys(peerDependenciesMeta).filter((peer) => peerDependenciesMeta[peer]?.optional);
      return [...Object.keys(devDependencies), ...peers].map((each) => `${name} > ${each}`);
    }),
  );
}

function reachable(root: string, graph: readonly Edges[], ignored: ReadonlySet<string>): Set<string> {
  const edges = new Map(graph.map(({ ref, dependsOn }) => [ref, dependsOn]));
  const found = new Set([root]);
  for (const ref of found) {
    const name = ref === root ? '' : nameOf(ref);
    for (const next of edges.get(ref) ?? []) if (!ignored.has(`${name} > ${nameOf(next)}`)) found.add(next);
  }
  return found;
}

/** Returns the name in `name@version`. */
function nameOf(ref: string): string {
  return ref.slice(0, ref.lastIndexOf('@'));
}
