import type { SourceFile } from './repository.ts';
import { lineOf, nodesIn, parse, walk, withoutStrings } from './syntax.ts';

const KEBAB_CASE = /^[a-z0-9]+(?:-[a-z0-9]+)*$/u;
const CAPITALS_BY_CUSTOM = /^(?:README|LICENSE|CHANGELOG|CONTRIBUTING|SECURITY|Dockerfile)(?:\..+)?$/u;

/** Each part between dots must be kebab-case: `a-b.test.ts`, `index.browser.ts`. */
export function badName(path: string): readonly string[] {
  const name = path.split('/').at(-1) ?? '';
  if (name.startsWith('.') || CAPITALS_BY_CUSTOM.test(name)) return [];
  if (/^(?:utils?|helpers?|common|misc)\./u.test(name))
    return [`${path}: the name says nothing of the subject`];
  return name.split('.').every((part) => KEBAB_CASE.test(part)) ? [] : [`${path}: not kebab-case`];
}

const LOOSE_NODES: Readonly<Record<string, string>> = {
  TSAnyKeyword: 'any',
  TSNonNullExpression: 'non-null !',
  ExportDefaultDeclaration: 'default export',
};

/** Finds code that disables the type checker, and exports that a search by name does not find. */
export function looseTypes(file: SourceFile): readonly string[] {
  const complaints: string[] = [];
  const tree = parse(file);
  walk(tree, (node) => {
    const loose = LOOSE_NODES[node.type];
    if (loose !== undefined) complaints.push(`${file.path}:${lineOf(file, node)}: ${loose}`);
  });
  withoutStrings(file, tree)
    .split('\n')
    .forEach((line, index) => {
      const found = /(?:\/\/|\*)\s*@ts-(?:ignore|nocheck|expect-error)/u.exec(line);
      if (found !== null) complaints.push(`${file.path}:${index + 1}: ${found[0].replace(/^\W+/u, '@')}`);
      if (/(?:\/\/|\*)\s*(?:TODO|FIXME|XXX)\b/u.test(line))
        complaints.push(`${file.path}:${index + 1}: TODO`);
    });
  return complaints;
}

/** Finds tests that do not run, or that prevent others from running. */
export function silencedTests(file: SourceFile): readonly string[] {
  const complaints: string[] = [];
  walk(parse(file), (node) => {
    if (node.type !== 'MemberExpression') return;
    const chain = memberChain(file.text.slice(node.start, node.end));
    if (chain === null) return;
    complaints.push(`${file.path}:${lineOf(file, node)}: ${chain}`);
  });
  return complaints;
}

function memberChain(code: string): string | null {
  const found = /^(?:test|it|describe|suite|bench)(?:\.\w+)*\.(?:only|skip|todo|fails|skipIf|runIf)$/u.exec(
    code,
  );
  return found === null ? null : found[0];
}

/** A test that is repeated until it passes proves nothing. */
export function retriedTests(file: SourceFile): readonly string[] {
  const complaints: string[] = [];
  walk(parse(file), (node) => {
    if (
      node.type !== 'CallExpression' ||
      !/^(?:test|it|describe)\b/u.test(file.text.slice(node.start, node.end))
    )
      return;
    for (const option of nodesIn(node, 'arguments').flatMap((each) => nodesIn(each, 'properties'))) {
      const text = file.text.slice(option.start, option.end);
      if (/^retry\s*:/u.test(text)) complaints.push(`${file.path}:${lineOf(file, option)}: retry`);
    }
  });
  return complaints;
}

/** Paths and addresses of one machine, which do not exist elsewhere. */
const MACHINE_PATHS = [
  /[/]work[/](?:main|shared)/u,
  /[/]farm\b/u,
  /[/](?:home|Users)[/](?!node\b)\w+[/]/u,
  /[/]root[/]/u,
  /registry\.npmjs\.org|verdaccio/u,
];

export function machinePaths(file: SourceFile): readonly string[] {
  return file.text.split('\n').flatMap((line, index) => {
    const found = MACHINE_PATHS.map((pattern) => pattern.exec(line)?.[0]).find((each) => each !== undefined);
    return found === undefined ? [] : [`${file.path}:${index + 1}: ${found}`];
  });
}

/** The classes of which each JavaScript realm has its own. */
const PER_REALM =
  /^(?:\w*Error|\w*Array|ArrayBuffer|DataView|Object|Function|Date|Map|Set|RegExp|Promise|AbortSignal|URL)$/u;

/** Finds `instanceof` with a built-in class, which is false for a value from another realm. */
export function realmBoundChecks(file: SourceFile): readonly string[] {
  return file.text
    .split('\n')
    .flatMap((line, index) =>
      [...line.matchAll(/(?<!`)\binstanceof (\w+)/gu)]
        .filter(([, name = '']) => PER_REALM.test(name) && name in globalThis)
        .map(
          ([check]) => `${file.path}:${index + 1}: ${check}; use isError, messageOf or isBytes of src/wire`,
        ),
    );
}
