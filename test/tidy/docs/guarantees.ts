/**
 * Each claim of docs/reference/guarantees.md has a footnote that names what holds it:
 *
 *   [^name]: `test/FILE` "a title, or its beginning", "another". Invariant "the name of an invariant of the simulator".
 */
import { existsSync } from 'node:fs';
import path from 'node:path';

import { codeFiles, readText, ROOT, type SourceFile } from '../repository.ts';

const FOOTNOTE = /^\[\^([\w-]+)\]: (.*(?:\n {4}.*)*)/gmu;
const MARK = /\[\^([\w-]+)\](?!:)/gu;
const PART = /`(?<file>test\/[^`]+)`|"(?<title>[^"]+)"|\bInvariants?\b/gu;
/** The sections that list limits. They promise nothing. */
const WITHOUT_CLAIMS = /^## What (?:is not|cannot)/u;

/** Finds footnotes that name nothing, or a file, a title or an invariant that does not exist. */
export function missingEvidence({ text }: SourceFile): readonly string[] {
  const invariants = codeFiles('src/sim').filter((file) => file.text.includes('InvariantViolation'));
  const isInvariant = (name: string): boolean =>
    invariants.some((file) => file.text.includes(`'${name}'`) || file.text.includes(`\`${name} (`));
  return [...text.matchAll(FOOTNOTE)].flatMap(([, note, body = '']) => {
    const missing = body.includes('"') ? [] : ['names no test and no invariant'];
    let file: string | undefined;
    for (const { groups: { title, file: named } = {} } of body.replaceAll(/\s+/gu, ' ').matchAll(PART)) {
      if (title === undefined) file = named;
      else if (file === undefined ? !isInvariant(title) : !hasTitle(file, title))
        missing.push(`${file ?? 'the simulator'} has no "${title}"`);
    }
    return missing.map((what) => `[^${note}] ${what}`);
  });
}

function hasTitle(file: string, title: string): boolean {
  if (!existsSync(path.join(ROOT, file))) return false;
  const text = readText(file);
  return ["'", '"', '`'].some((quote) => text.includes(`${quote}${title}`));
}

/** Finds paragraphs, list items and table rows without a footnote, and footnotes that are undefined or unused. */
export function unheldClaims({ text }: SourceFile): readonly string[] {
  const defined = [...text.matchAll(FOOTNOTE)].map(([, name = '']) => name);
  const page = text.replaceAll(FOOTNOTE, '');
  const used = new Set([...page.matchAll(MARK)].map(([, name = '']) => name));
  const claims = page
    .split(/^(?=## )/mu)
    .filter((section) => !WITHOUT_CLAIMS.test(section))
    // Leave out the title with the paragraph below it, headings, and the heads of tables.
    .map((section) => section.replace(/^# .*\n\n(?:.+\n)+/u, '').replaceAll(/^#.*$|^\|.*\n\|-.*$/gmu, ''))
    .flatMap((section) => section.split(/\n\n|\n(?=- |\|)/u))
    .map((claim) => claim.trim());
  return [
    ...claims
      .filter((claim) => claim !== '' && !claim.includes('[^'))
      .map((claim) => `no footnote: ${claim}`),
    ...[...used].filter((name) => !defined.includes(name)).map((name) => `[^${name}] is not defined`),
    ...defined.filter((name) => !used.has(name)).map((name) => `[^${name}] is not used`),
    ...defined
      .filter((name, place) => defined.indexOf(name) < place)
      .map((name) => `[^${name}] is defined twice`),
  ];
}
