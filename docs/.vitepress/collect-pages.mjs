/**
 * Copies pages from the repository, with everything that they link to. As on GitHub, a link to a source file
 * shows its code, and a link to a directory shows its README or its files. The site therefore needs no
 * repository URL.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';

import { PAGES, ROOT } from './paths.mjs';

/** Matches the path of a relative link. It also matches code, so that links inside code are skipped. */
const CODE_OR_LINK = /(`+)[^]*?\1|(?<=\]\()(?!\w+:)[^)#\s]+/gu;
/** Images and data files are served unchanged. */
const ASSET = /\.(?:png|svg|json)$/u;
const LANGUAGES = new Set(['js', 'sh', 'ts', 'yaml', 'yml']);
const EXAMPLE_DIRECTORY = /^(?:cluster|examples)\/[^/]+\/README\.md$/u;

/** @param {readonly string[]} startPages paths relative to the repository */
export function collectPages(startPages) {
  // The loop also visits the files that it adds.
  const files = new Set(startPages);
  for (const file of files) {
    if (ASSET.test(file)) {
      write(`public/${file}`, readFileSync(path.join(ROOT, file)));
      continue;
    }
    const markdown = markdownOf(file).replaceAll(CODE_OR_LINK, (match) => {
      if (match.startsWith('`')) return match;
      const target = resolveLink(file, match);
      files.add(target);
      return `/${sitePathOf(target)}`;
    });
    write(sitePathOf(file), markdown);
  }
}

/**
 * Returns the file that a link leads to. The path of a directory without a README ends with a slash.
 * @param {string} from @param {string} link
 */
function resolveLink(from, link) {
  const target = path.posix.join(from.endsWith('/') ? from : path.posix.dirname(from), link);
  if (!existsSync(path.join(ROOT, target))) throw new Error(`${from} links to ${link}, which does not exist`);
  if (statSync(path.join(ROOT, target)).isFile()) return target;
  const readme = path.posix.join(target, 'README.md');
  return existsSync(path.join(ROOT, readme)) ? readme : path.posix.join(target, '/');
}

/** @param {string} file */
function sitePathOf(file) {
  if (ASSET.test(file)) return file;
  if (file.endsWith('.md')) return file.replace(/README\.md$/u, 'index.md');
  if (file.endsWith('/')) return `${file}index.md`;
  // VitePress skips hidden directories, and treats a link with a known extension as a download.
  return `${file.replaceAll('.', '-')}.md`;
}

/** @param {string} file */
function markdownOf(file) {
  const header = `---\nsearch: false\naside: false\n---\n\n# ${file}\n\n`;
  if (file.endsWith('/')) return header + listFiles(file);
  const text = readFileSync(path.join(ROOT, file), 'utf8');
  if (EXAMPLE_DIRECTORY.test(file)) return `${text}\n## Source files\n\n${listFiles(path.dirname(file))}`;
  if (file.endsWith('.md')) return text;
  const extension = path.extname(file).slice(1).replace('mjs', 'js');
  // Highlighting the many tests that the internals link to would dominate the build time.
  const language = LANGUAGES.has(extension) && !file.startsWith('test/') ? extension : 'text';
  const fence = '`'.repeat(8);
  return `${header}${fence}${language}\n${text.trimEnd()}\n${fence}\n`;
}

/**
 * Lists the files of a directory. Only those for users get links, which keeps the test suite off the site.
 * @param {string} directory
 */
function listFiles(directory) {
  return readdirSync(path.join(ROOT, directory))
    .filter((name) => !/^(?:\..*|README\.md|node_modules|dist|package-lock\.json)$/u.test(name))
    .map((name) =>
      /^(?:cluster|examples)\//u.test(directory) ? `- [${name}](${name})\n` : `- \`${name}\`\n`,
    )
    .join('');
}

/** @param {string} name @param {string | Uint8Array} content */
function write(name, content) {
  const file = path.join(PAGES, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, content);
}
