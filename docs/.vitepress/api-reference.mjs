/** Generates the API reference from the doc comments of the public entry points. */
import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { Application, CommentTag, Converter, ReflectionFlag, ReflectionKind } from 'typedoc';

import { API_NAVIGATION, PAGES, ROOT } from './paths.mjs';
import { FIRST_API_GROUP } from './sidebar.mjs';

/** Maps directories of `src`, after which TypeDoc names its modules, to the names that users import. */
const ENTRY_POINTS = new Map([
  ['client', 'quorate-kv'],
  ['server', 'quorate-kv/server'],
  ['testing', 'quorate-kv/testing'],
  ['client/import', 'quorate-kv/import'],
  ['client/msgpack', 'quorate-kv/msgpack'],
  ['client/stores/express-session', 'quorate-kv/express-session'],
  ['client/stores/express-rate-limit', 'quorate-kv/express-rate-limit'],
  ['client/stores/keyv', 'quorate-kv/keyv'],
]);

/** The exports of `quorate-kv` that every application uses. They are listed before all others. */
const FIRST_EXPORTS = ['connect', 'Db'];

const OPTIONS = {
  name: 'API reference',
  entryPoints: [...ENTRY_POINTS.keys()].map((directory) => path.join(ROOT, 'src', directory, 'index.ts')),
  // TypeDoc's compiler rejects the library `es2026`, so this file cannot extend the repository's.
  tsconfig: path.join(import.meta.dirname, 'tsconfig.typedoc.json'),
  // The repository checks its types with a newer compiler than TypeDoc supports.
  skipErrorChecking: true,
  excludeExternals: true,
  excludeInternal: true,
  disableSources: true,
  // Defaults are often prose, which must not be rendered as code.
  jsDocCompatibility: { defaultTag: false },
  readme: 'none',
  sortEntryPoints: false,
  groupOrder: [
    FIRST_API_GROUP,
    'Functions',
    'Classes',
    'Interfaces',
    'Constructors',
    'Properties',
    'Accessors',
    '*',
  ],
  // Within the first group, this puts `connect` before `Db`.
  kindSortOrder: ['Function'],
  plugin: ['typedoc-plugin-markdown'],
  out: path.join(PAGES, 'api'),
  navigationJson: API_NAVIGATION,
  navigation: { includeGroups: true, includeFolders: false },
  entryFileName: 'index',
  hidePageHeader: true,
  indexFormat: 'table',
  parametersFormat: 'table',
  expandObjects: true,
  sanitizeComments: true,
};

export async function generateApiReference() {
  const app = await Application.bootstrapWithPlugins(OPTIONS);
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const module of project.children) module.name = ENTRY_POINTS.get(module.name) ?? module.name;
    // The index describes a function by its first overload, but the compiler needs special cases first. The
    // ordinary overloads are those with an example.
    for (const { signatures } of project.getReflectionsByKind(ReflectionKind.Function)) {
      signatures?.sort((a, b) => Number(hasExample(b)) - Number(hasExample(a)));
    }
    for (const name of FIRST_EXPORTS) {
      const reflection = project.getChildByName(['quorate-kv', name]);
      // The doc comment of a function belongs to its signature.
      const { comment } = reflection.signatures?.[0] ?? reflection;
      comment.blockTags.push(new CommentTag('@group', [{ kind: 'text', text: FIRST_API_GROUP }]));
    }
  });
  // Initializers name private constants such as NO_OPTIONS. The doc comments give the defaults.
  app.converter.on(Converter.EVENT_RESOLVE, (_context, reflection) => {
    if (!reflection.isParameter() || reflection.defaultValue === undefined) return;
    reflection.setFlag(ReflectionFlag.Optional);
    reflection.defaultValue = undefined;
  });
  const project = await app.convert();
  if (project !== undefined) await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error('TypeDoc failed; see its errors above');

  // In the repository, the entry page cannot link to pages that exist only on the site.
  const links = [...ENTRY_POINTS.values()].map((name) => `- [\`${name}\`](/api/${name}/index.md)\n`);
  appendFileSync(path.join(PAGES, 'docs/reference/api.md'), `\n## Browse the reference\n\n${links.join('')}`);
}

function hasExample(signature) {
  return signature.comment?.getTag('@example') !== undefined;
}
