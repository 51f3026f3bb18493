/** Checks docs/internals/evidence.md, which names the tests that hold each claim of a page for users. */
import { existsSync } from 'node:fs';
import path from 'node:path';

import { codeFiles, readText, ROOT } from '../repository.ts';

/** Matches a block of quotes, and the paragraph below it. */
const ENTRY = /^((?:>.*\n)+)\n?((?:[^>\n].*\n)*)/gmu;
const QUOTE = /(?<=^> ).+/gmu;
const PART = /`(?<file>test\/[^`]+)`|"(?<title>[^"]+)"|\bInvariants?\b/gu;
/** The sections that list limits. They promise nothing. */
const WITHOUT_CLAIMS = /^## What (?:is not|cannot)/u;

/** Finds entries that name nothing, or a file, a title or an invariant that does not exist. */
export function missingEvidence(evidence: string): readonly string[] {
  const invariants = codeFiles('src/sim').filter((file) => file.text.includes('InvariantViolation'));
  const isInvariant = (name: string): boolean =>
    invariants.some((file) => file.text.includes(`'${name}'`) || file.text.includes(`\`${name} (`));
  return [...evidence.matchAll(ENTRY)].flatMap(([, quotes = '', body = '']) => {
    const missing = body.includes('"') ? [] : ['names no test and no invariant'];
    let file: string | undefined;
    for (const { groups: { title, file: named } = {} } of body.replaceAll(/\s+/gu, ' ').matchAll(PART)) {
      if (title === undefined) file = named;
      else if (file === undefined ? !isInvariant(title) : !hasTitle(file, title))
        missing.push(`${file ?? 'the simulator'} has no "${title}"`);
    }
    return missing.map((what) => `${quotes.trim()}: ${what}`);
  });
}

function hasTitle(file: string, title: string): boolean {
  if (!existsSync(path.join(ROOT, file))) return false;
  const text = readText(file);
  return ["'", '"', '`'].some((quote) => text.includes(`${quote}${title}`));
}

/** Finds paragraphs, list items and table rows that the evidence does not quote, and quotes that fit none or several. */
export function unheldClaims(page: string, evidence: string): readonly string[] {
  const quotes = [...evidence.matchAll(ENTRY)].flatMap(([, lines = '']) => lines.match(QUOTE) ?? []);
  const sections = page.split(/^(?=## )/mu);
  const all = sections.flatMap(claimsOf);
  const promised = sections.filter((section) => !WITHOUT_CLAIMS.test(section)).flatMap(claimsOf);
  return [
    ...promised
      .filter((claim) => !quotes.some((quote) => claim.includes(quote)))
      .map((claim) => `no evidence: ${claim}`),
    ...quotes.flatMap((quote) => {
      const count = all.filter((claim) => claim.includes(quote)).length;
      return count === 1 ? [] : [`${count} claims say: ${quote}`];
    }),
  ];
}

/** Returns each claim as one line, without the markup of links and bold text. */
function claimsOf(section: string): readonly string[] {
  // Leave out the title with the paragraph below it, headings, and the heads of tables.
  const body = section.replace(/^# .*\n\n(?:.+\n)+/u, '').replaceAll(/^#.*$|^\|.*\n\|-.*$/gmu, '');
  return body
    .replaceAll(/\[([^\]]+)\]\([^)]+\)|\*\*/gu, '$1')
    .split(/\n\n|\n(?=- |\|)/u)
    .map((claim) => claim.replaceAll(/\s+/gu, ' ').trim())
    .filter((claim) => claim !== '');
}
