import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

import { paths, ROOT, type SourceFile } from './repository.ts';

/** A Markdown link to a file of the repository, to a heading in it, or to a heading of the same page. */
const LINK = /\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)/gu;

/**
 * Checks the pages among `files`, which are the paths below `root`: the repository, or an installed package.
 */
export function brokenLinksIn(root: string, files: readonly string[]): readonly string[] {
  return files
    .filter((name) => name.endsWith('.md'))
    .flatMap((name) => brokenLinks({ path: name, text: readFileSync(path.join(root, name), 'utf8') }, root));
}

/** Finds links to missing files or headings. */
export function brokenLinks(file: SourceFile, root = ROOT): readonly string[] {
  return file.text
    .split('\n')
    .flatMap((line, index) =>
      [...line.matchAll(LINK)]
        .filter(([, target = '', heading]) => !leadsSomewhere(root, file, target, heading))
        .map(([link]) => `${file.path}:${index + 1}: ${link.slice(2, -1)}`),
    );
}

function leadsSomewhere(
  root: string,
  file: SourceFile,
  target: string,
  heading: string | undefined,
): boolean {
  const name = path.join(root, path.dirname(file.path), target);
  if (target !== '' && !existsSync(name)) return false;
  return (
    heading === undefined || anchorsOf(target === '' ? file.text : readFileSync(name, 'utf8')).has(heading)
  );
}

/** The anchors that GitHub generates for headings. */
function anchorsOf(text: string): ReadonlySet<string> {
  const headings = [...text.matchAll(/^#{1,6} (.+)$/gmu)].map(([, heading = '']) => heading);
  return new Set(
    headings.map((heading) =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
        .trim()
        .replaceAll(' ', '-'),
    ),
  );
}

/** Files that readers of a page create. */
const ELSEWHERE = new Set(['example.mjs', 'restore-orders.mjs']);

/** Names of design notes that are not in the repository, and numbers of their paragraphs. */
const NOTES = /\b(?:SPEC|DESIGN)\b|\b[Ee]dge cases? [A-Z]\d|\([A-K]\d{1,2}\)/gu;

const FILE_NAME = /(?<![\w…-])\w[\w./-]*\.(?:ts|mjs|md)\b/gu;
const COMMENT = /^\s*(?:\*|\/\*|\/\/)/u;

/**
 * Finds mentions of documents and files that are not in the repository, in comments and Markdown. A comment
 * must explain its reason itself, or name a page of docs. A file can be named by the end of its path:
 * `raft/state/disk-latency.ts` or `disk-latency.ts`.
 */
export function missingReferences(files: readonly SourceFile[]): readonly string[] {
  const ends = new Set(paths().flatMap(endsOf));
  return files.flatMap(({ path: name, text }) =>
    text.split('\n').flatMap((line, index) => {
      const isProse = name.endsWith('.md') || COMMENT.test(line);
      const named = isProse ? (line.match(FILE_NAME) ?? []) : [];
      const missing = named.filter((each) => !ends.has(each) && !ELSEWHERE.has(each));
      return [...missing, ...(line.match(NOTES) ?? [])].map((found) => `${name}:${index + 1}: ${found}`);
    }),
  );
}

/** `src/raft/state/disk-latency.ts`, `raft/state/disk-latency.ts` and `disk-latency.ts`. */
function endsOf(name: string): readonly string[] {
  const parts = name.split('/');
  return parts.map((_, start) => parts.slice(start).join('/'));
}
