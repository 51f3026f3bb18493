/** Matches guarantee IDs in the documentation with the tests and simulator invariants that cite them. */
import { isSimulatorCode, type SourceFile } from '../repository.ts';

/** One ID in a `Guarantees:` comment. */
export interface Citation {
  readonly id: string;
  readonly path: string;
  /** What the comment is directly above. */
  readonly target: 'test' | 'invariant' | 'other';
}

const CLAIM_ID = /(?<=^(?:- )?\[)[A-Z]+-\d+(?=\] )|(?<=^\| )[A-Z]+-\d+(?= \|)/u;
const CITATION = /^ *\/\/ Guarantees: (.+)\n(?=(.*))/gmu;
/** The first line of a test, of a suite, or of a fault matrix scenario. */
const TEST = /^ *(?:(?:test|testOverTrials|it|describe)[.(]|name: )/u;
/** Sections that list limitations, where IDs are optional. */
const LIMITATIONS = /^## What (?:is not|cannot)/u;

export function findCitations(files: readonly SourceFile[]): readonly Citation[] {
  return files.flatMap((file) =>
    [...file.text.matchAll(CITATION)].flatMap(([, ids = '', nextLine = '']) =>
      ids.split(', ').map((id) => ({ id, path: file.path, target: targetOf(file, nextLine) })),
    ),
  );
}

function targetOf({ path, text }: SourceFile, line: string): Citation['target'] {
  if (!isSimulatorCode(path)) return TEST.test(line) ? 'test' : 'other';
  return text.includes('InvariantViolation') && /['"`]/u.test(line) ? 'invariant' : 'other';
}

/** Finds claims without an ID, duplicate, unknown and uncited IDs, and misplaced citations. */
export function checkGuarantees(page: string, citations: readonly Citation[]): readonly string[] {
  const ids = idsOf(page);
  const cited = new Set(citations.map(({ id }) => id));
  const promises = page
    .split(/^(?=## )/mu)
    .filter((section) => !LIMITATIONS.test(section))
    .flatMap(claimsOf);
  return [
    ...promises.filter((claim) => !CLAIM_ID.test(claim)).map((claim) => `claim without an ID: ${claim}`),
    ...ids.filter((id, index) => ids.indexOf(id) !== index).map((id) => `duplicate ID ${id}`),
    ...ids.filter((id) => !cited.has(id)).map((id) => `${id} has no test or invariant`),
    ...citations.filter(({ id }) => !ids.includes(id)).map(({ id, path }) => `${path}: unknown ID ${id}`),
    ...citations
      .filter(({ target }) => target === 'other')
      .map(({ id, path }) => `${path}: ${id} is not directly above a test or invariant`),
  ];
}

/** Returns the table of docs/internals/evidence.md. */
export function evidenceTable(page: string, citations: readonly Citation[]): string {
  const cell = (id: string, target: Citation['target']): string =>
    fileList(citations.filter((each) => each.id === id && each.target === target));
  const rows = idsOf(page).map((id) => `| ${id} | ${cell(id, 'invariant')} | ${cell(id, 'test')} |\n`);
  return `| ID | invariants | tests |\n|---|---|---|\n${rows.join('')}`;
}

function fileList(citations: readonly Citation[]): string {
  const counts = new Map<string, number>();
  for (const { path } of citations) counts.set(path, (counts.get(path) ?? 0) + 1);
  return [...counts]
    .map(([path, count]) => (count === 1 ? `\`${path}\`` : `\`${path}\` (${count})`))
    .join(', ');
}

function idsOf(page: string): readonly string[] {
  return claimsOf(page).flatMap((claim) => CLAIM_ID.exec(claim)?.[0] ?? []);
}

/** Returns each paragraph, list item and table row as one line. */
function claimsOf(section: string): readonly string[] {
  // Skip the title and its introduction, headings, and table headers.
  const body = section.replace(/^# .*\n\n(?:.+\n)+/u, '').replaceAll(/^#.*$|^\|.*\n\|-.*$/gmu, '');
  return body
    .split(/\n\n|\n(?=- |\|)/u)
    .map((claim) => claim.replaceAll(/\s+/gu, ' ').trim())
    .filter((claim) => claim !== '');
}
