/**
 * Reduces declaration files to the statements that their entry points refer to, directly or indirectly.
 *
 * This relies on the layout of tsc's output: each statement starts in the first column, and an import takes
 * one line. Names are matched as words, which can keep an unused declaration but cannot drop a used one.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';

export interface DeclarationFile {
  readonly file: string;
  readonly text: string;
}

interface Statement {
  readonly text: string;
  readonly name: string;
  readonly uses: readonly { readonly file: string; readonly name: string }[];
}

const ALL = '*';
const COMMENT = /\/\*\*.*?\*\//gsu;
const STATEMENT_START = String.raw`^(?:/\*\*(?:(?!\*/)[^])*\*/\n)?(?:import|export|declare|type|interface|///) `;
/** A statement with its doc comment. It extends to the next statement or to the end of the file. */
const STATEMENT = new RegExp(`${STATEMENT_START}[^]*?(?=${STATEMENT_START}|(?![^]))`, 'gmu');
/**
 * Other internal members must stay, so that the classes remain assignable to those of the package
 * `quorate-kv`.
 */
const INTERNAL_CONSTRUCTOR = /^ +\/\*\*(?:(?!\*\/)[^])*@internal\s+\*\/\n +constructor\(.*\);\n/gmu;

/** Returns the reduced text of each file that is still needed. All paths are relative to `root`. */
export function publicDeclarations(root: string, entries: readonly string[]): DeclarationFile[] {
  const files = new Map<string, readonly Statement[]>();
  const kept = new Set<Statement>();
  const wanted = entries.map((file) => ({ file, name: ALL }));
  for (const { file, name } of wanted) {
    const statements = files.getOrInsertComputed(file, () =>
      parse(file, readFileSync(path.join(root, file), 'utf8')),
    );
    for (const statement of statements) {
      // `export *` passes the request on to its module.
      if (statement.name === ALL) wanted.push(...statement.uses.map((used) => ({ ...used, name })));
      else if (!kept.has(statement) && [ALL, statement.name].includes(name)) wanted.push(...statement.uses);
      else continue;
      kept.add(statement);
    }
  }
  return Array.from(files, ([file, statements]) => {
    const texts = statements.filter((each) => kept.has(each)).map(({ text }) => text);
    return { file, text: `${texts.join('')}export {};\n` };
  });
}

function parse(file: string, source: string): Statement[] {
  const resolve = (specifier = '') =>
    path.posix.join(path.posix.dirname(file), specifier.replace(/\.[jt]s$/u, '.d.ts'));
  return [...source.replaceAll(INTERNAL_CONSTRUCTOR, '').matchAll(STATEMENT)].flatMap(([text]) => {
    const code = text.replaceAll(COMMENT, '').trim();
    const [, keyword, list, from] = /^([a-z ]+) (?:\*|\{(.*)\}) from '(\..*)';$/u.exec(code) ?? [];
    if (from === undefined) {
      const [, name = ''] = /\b(?:class|interface|type|const|function) (\w+)/u.exec(code) ?? [];
      const uses = Array.from(
        code.matchAll(/(?:import\("(\.[^"]+)"\)\.)?(\w+)/gu),
        ([, other, word = '']) => ({
          file: other === undefined ? file : resolve(other),
          name: word,
        }),
      );
      return [{ text, name, uses }];
    }
    if (list === undefined) return [{ text, name: ALL, uses: [{ file: resolve(from), name: ALL }] }];
    // Each imported or re-exported name becomes a statement, so that it can be dropped separately.
    return Array.from(
      list.matchAll(/(?:type )?(\w+)(?: as (\w+))?/gu),
      ([item, name = '', alias = name]) => ({
        text: `${keyword} { ${item} } from '${from}';\n`,
        name: alias,
        uses: [{ file: resolve(from), name }],
      }),
    );
  });
}
