import path from 'node:path';

import type { SourceFile } from './repository.ts';
import { importsOf, type Import } from './syntax.ts';

/** What the files of one room may import; whatever is not listed is forbidden. */
interface Room {
  /** Rooms whose values it may use, and so their types, and ops. */
  readonly uses: readonly string[];
  /** Rooms of which it may know the types only. */
  readonly knows: readonly string[];
  readonly packages: readonly string[];
  readonly node: boolean;
  /** Files with rules of their own. */
  readonly files?: Readonly<Record<string, Pick<Room, 'packages' | 'node'>>>;
}

/**
 * Which folder of src may import which. Imports point one way, and every folder has a row.
 *
 *         ops            knows nobody
 *          |
 *   raft   kv
 *      \  /
 *      wire              their types
 *     /  |  \
 *  storage transport client
 *     |  |  api  |
 *     \  |  etcd |
 *     server   |
 *         \   /
 *          sim
 *           |
 *          cli      (and server, client)
 *
 * `health` uses only `wire`, and is used by `cli`, `console` and `sim`. `migration` builds on `etcd`, and is used
 * by `cli` and `sim`. `testing` builds on `server`, and no other folder uses it.
 */
export const IMPORT_RULES: Readonly<Record<string, Room>> = {
  raft: { uses: [], knows: [], packages: [], node: false },
  ops: { uses: [], knows: [], packages: [], node: false },
  kv: { uses: ['ops'], knows: [], packages: [], node: false },
  wire: { uses: ['ops'], knows: ['raft', 'kv'], packages: ['msgpackr'], node: false },
  storage: { uses: ['wire'], knows: ['raft', 'kv'], packages: ['level'], node: true },
  transport: { uses: ['wire'], knows: ['raft', 'kv'], packages: ['ws'], node: true },
  client: {
    uses: ['wire'],
    knows: [],
    packages: [],
    node: false,
    files: {
      'index.ts': { packages: ['ws'], node: true },
      'dns-lookup.ts': { packages: [], node: true },
      'tls-folder.ts': { packages: [], node: true },
      'msgpack/index.ts': { packages: ['msgpackr'], node: false },
      'msgpack/unpack-no-eval.d.ts': { packages: ['msgpackr'], node: false },
    },
  },
  health: { uses: ['wire'], knows: [], packages: ['valibot'], node: false },
  console: {
    uses: ['health', 'client', 'wire'],
    knows: [],
    packages: ['preact', 'diff', 'uplot'],
    node: false,
  },
  api: { uses: ['wire'], knows: ['kv'], packages: [], node: false },
  etcd: { uses: ['wire', 'api'], knows: ['kv', 'transport'], packages: ['protobufjs'], node: true },
  server: {
    uses: ['raft', 'ops', 'kv', 'storage', 'transport', 'wire', 'api', 'etcd'],
    knows: [],
    packages: ['ws', 'pino', 'leven', 'bcryptjs'],
    node: true,
  },
  testing: { uses: ['wire', 'transport', 'server'], knows: [], packages: [], node: true },
  migration: { uses: ['ops', 'kv', 'wire', 'etcd'], knows: [], packages: [], node: true },
  sim: {
    uses: [
      'raft',
      'ops',
      'kv',
      'storage',
      'transport',
      'wire',
      'api',
      'etcd',
      'server',
      'client',
      'health',
      'migration',
    ],
    knows: [],
    packages: [],
    node: true,
  },
  cli: {
    uses: ['wire', 'kv', 'client', 'server', 'sim', 'health', 'migration'],
    knows: [],
    packages: [
      'commander',
      'valibot',
      'pino',
      'shlex',
      'string-width',
      '@peculiar/asn1-schema',
      '@peculiar/asn1-x509',
    ],
    node: true,
  },
};

/** Complaints about every import of a file below src/ that the rules do not allow. */
export function forbiddenImports(file: SourceFile): readonly string[] {
  const [, roomName = '', ...rest] = file.path.split('/');
  const room = IMPORT_RULES[roomName];
  if (room === undefined) return [`${file.path}: no row for the room ${roomName} in the import rules`];
  const rules = { ...room, ...room.files?.[rest.join('/')] };
  return importsOf(file).flatMap((each) => {
    const complaint = judge(file, roomName, rules, each);
    return complaint === null ? [] : [`${file.path}:${each.line}: ${complaint}`];
  });
}

/** Folders that import each other, directly or through others. */
export function folderCircles(files: readonly SourceFile[]): readonly string[] {
  return circles(files, (file) => path.posix.dirname(file));
}

/** Files that import each other, directly or through others. */
export function fileCircles(files: readonly SourceFile[]): readonly string[] {
  return circles(files, (file) => file);
}

/** `partOf`: returns the part of the source that the file belongs to. */
function circles(files: readonly SourceFile[], partOf: (file: string) => string): readonly string[] {
  const uses = new Map<string, Set<string>>();
  for (const file of files) {
    const part = partOf(file.path);
    const used = uses.get(part) ?? new Set();
    uses.set(part, used);
    for (const { specifier } of importsOf(file)) {
      const target = partOf(path.posix.join(path.posix.dirname(file.path), specifier));
      if (specifier.startsWith('.') && target !== part) used.add(target);
    }
  }
  return [...uses.keys()].filter((part) => reachedFrom(part, uses).has(part)).toSorted();
}

function reachedFrom(start: string, uses: ReadonlyMap<string, ReadonlySet<string>>): ReadonlySet<string> {
  const reached = new Set<string>();
  const pending = [...(uses.get(start) ?? [])];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (reached.has(next)) continue;
    reached.add(next);
    pending.push(...(uses.get(next) ?? []));
  }
  return reached;
}

function judge(file: SourceFile, roomName: string, rules: Room, each: Import): string | null {
  const { specifier } = each;
  if (specifier.startsWith('node:')) return rules.node ? null : `${roomName} may not use Node (${specifier})`;
  if (!specifier.startsWith('.')) {
    const name = packageName(specifier);
    return rules.packages.includes(name) ? null : `${roomName} may not use the package ${name}`;
  }
  if (!/\.tsx?$/u.test(specifier)) return `write the extension .ts: ${specifier}`;
  const target = path.posix.join(path.posix.dirname(file.path), specifier);
  const [top, targetRoom = ''] = target.split('/');
  if (top !== 'src') return `src may not reach out of itself (${specifier})`;
  if (targetRoom === roomName || rules.uses.includes(targetRoom)) return null;
  if (!rules.knows.includes(targetRoom)) return `${roomName} may not import from ${targetRoom}`;
  return each.typeOnly ? null : `${roomName} may know only the types of ${targetRoom}: use import type`;
}

function packageName(specifier: string): string {
  const parts = specifier.split('/');
  return parts.slice(0, specifier.startsWith('@') ? 2 : 1).join('/');
}
