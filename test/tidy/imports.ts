import path from 'node:path';
import { type ESTree, parseSync, Visitor } from 'vite';

import type { SourceFile } from './repository.ts';

export interface Import {
  /** A path from the root of the repository, or what the file wrote for a package, such as `node:fs`. */
  readonly target: string;
  readonly isPackage: boolean;
  /** Whether the compiler removes the import, so that it loads nothing. */
  readonly isTypeOnly: boolean;
}

/** Returns all that a file imports or re-exports, except for dynamic imports of a computed name. */
export function importsOf(file: SourceFile): readonly Import[] {
  const imports: Import[] = [];
  const add = (source: ESTree.Expression | null, kind?: 'type' | 'value'): void => {
    const name = source === null ? null : constantOf(source);
    if (name === null) return;
    const isPackage = !name.startsWith('.');
    const target = isPackage ? name : path.posix.join(path.posix.dirname(file.path), name);
    imports.push({ target, isPackage, isTypeOnly: kind === 'type' });
  };
  new Visitor({
    ImportDeclaration: ({ source, importKind }) => add(source, importKind),
    ExportNamedDeclaration: ({ source, exportKind }) => add(source, exportKind),
    ExportAllDeclaration: ({ source, exportKind }) => add(source, exportKind),
    ImportExpression: ({ source }) => add(source),
    TSImportType: ({ source }) => add(source, 'type'),
  }).visit(parseSync(file.path, file.text).program);
  return imports;
}

function constantOf(node: ESTree.Expression): string | null {
  if (node.type === 'Literal') return String(node.value);
  const isPlainTemplate = node.type === 'TemplateLiteral' && node.expressions.length === 0;
  return isPlainTemplate ? (node.quasis[0]?.value.cooked ?? null) : null;
}

/** Returns `starts`, and all that can be reached from them. */
export function reachedFrom(
  starts: Iterable<string>,
  next: (name: string) => Iterable<string>,
): ReadonlySet<string> {
  const reached = new Set(starts);
  for (const name of reached) for (const each of next(name)) reached.add(each);
  return reached;
}
