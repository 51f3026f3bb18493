import { parseAst } from 'vitest/node';

import type { SourceFile } from './repository.ts';

/** A node of the parser's tree. Use the guards below to read its other fields. */
export interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [field: string]: unknown;
}

export interface Import {
  readonly specifier: string;
  /** True if the import does not exist after compilation. */
  readonly typeOnly: boolean;
  readonly line: number;
}

/** The node with its parent and the parent's field, which together show whether a name is used or only spelled. */
type Visit = (node: SyntaxNode, parent: SyntaxNode | null, field: string) => void;

/** Parsing takes most of the time of these tests. Only the last tree is kept, because all of them would fill the heap. */
let lastParsed: { readonly file: SourceFile; readonly tree: SyntaxNode } | null = null;
/** The imports of each file by its text. */
const knownImports = new Map<string, readonly Import[]>();

export function parse(file: SourceFile): SyntaxNode {
  if (lastParsed?.file === file) return lastParsed.tree;
  const tree: unknown = parseAst(file.text, {
    lang: file.path.endsWith('.tsx') ? 'tsx' : file.path.endsWith('.ts') ? 'ts' : 'js',
  });
  if (!isNode(tree)) throw new Error(`${file.path} did not parse`);
  lastParsed = { file, tree };
  return tree;
}

export function walk(root: SyntaxNode, visit: Visit): void {
  const descend = (node: SyntaxNode, parent: SyntaxNode | null, field: string): void => {
    visit(node, parent, field);
    for (const name of Object.keys(node)) {
      const value = node[name];
      if (typeof value !== 'object') continue;
      if (isNode(value)) descend(value, node, name);
      else if (Array.isArray(value)) for (const child of value) if (isNode(child)) descend(child, node, name);
    }
  };
  descend(root, null, '');
}

export function lineOf(file: SourceFile, node: SyntaxNode): number {
  return file.text.slice(0, node.start).split('\n').length;
}

/** Returns static, dynamic and type imports, and re-exports. */
export function importsOf(file: SourceFile): readonly Import[] {
  const known = knownImports.get(file.text);
  if (known !== undefined) return known;
  const imports: Import[] = [];
  walk(parse(file), (node) => {
    const source = node['source'];
    if (!isNode(source) || typeof source['value'] !== 'string') return;
    imports.push({ specifier: source['value'], typeOnly: isTypeOnly(node), line: lineOf(file, node) });
  });
  knownImports.set(file.text, imports);
  return imports;
}

function isTypeOnly(node: SyntaxNode): boolean {
  if (node.type === 'TSImportType') return true;
  if (node['importKind'] === 'type' || node['exportKind'] === 'type') return true;
  const specifiers = nodesIn(node, 'specifiers');
  return (
    specifiers.length > 0 &&
    specifiers.every((each) => each['importKind'] === 'type' || each['exportKind'] === 'type')
  );
}

/**
 * Returns the names that the code refers to, as values or types. `a.process` and `{ process: 1 }` do not refer to
 * `process`.
 */
export function namesUsed(
  file: SourceFile,
): readonly { readonly name: string; readonly member: string | null; readonly line: number }[] {
  const names: { name: string; member: string | null; line: number }[] = [];
  walk(parse(file), (node, parent, field) => {
    const name = node['name'];
    if (node.type !== 'Identifier' || typeof name !== 'string' || onlySpelled(parent, field)) return;
    names.push({ name, member: field === 'object' ? memberOf(parent) : null, line: lineOf(file, node) });
  });
  return names;
}

function onlySpelled(parent: SyntaxNode | null, field: string): boolean {
  if (parent === null || parent['computed'] === true) return false;
  if (field === 'property' || field === 'imported' || field === 'exported') return true;
  // In `{ process }` the key is also the value, which is visited separately.
  return field === 'key' || field === 'label';
}

function memberOf(parent: SyntaxNode | null): string | null {
  const property = parent?.['property'];
  if (!isNode(property) || parent?.['computed'] === true) return null;
  return typeof property['name'] === 'string' ? property['name'] : null;
}

/** Returns the text with empty strings and templates, so that only code and comments remain. */
export function withoutStrings(file: SourceFile, tree = parse(file)): string {
  const strings: SyntaxNode[] = [];
  walk(tree, (node) => {
    const isString = node.type === 'Literal' && typeof node['value'] === 'string';
    if (isString || node.type === 'TemplateElement') strings.push(node);
  });
  let through = 0;
  const parts = strings
    .toSorted((left, right) => left.start - right.start)
    .map(({ start, end }) => {
      const before = file.text.slice(through, start);
      through = end;
      return before + file.text.slice(start, end).replaceAll(/[^\n]/gu, ' ');
    });
  return parts.join('') + file.text.slice(through);
}

export function nodesIn(node: SyntaxNode, field: string): readonly SyntaxNode[] {
  const value = node[field];
  return Array.isArray(value) ? value.filter(isNode) : [];
}

export function isNode(value: unknown): value is SyntaxNode {
  return typeof value === 'object' && value !== null && 'type' in value && 'start' in value;
}
