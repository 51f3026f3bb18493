import { readText } from '../../../tidy/repository.ts';

export const OLD_VERSION: string = JSON.parse(readText('package.json')).version;
export const NEW_VERSION = OLD_VERSION.replace(/(?<=\.)(\d+)\..*/u, (_, minor) => `${Number(minor) + 1}.0`);

/** Matches a heading, or a code block with its indentation and language. */
const PART = /^#+ (?<heading>.+)$|^(?<indent> *)```(?<language>\w*)\n(?<code>[^]*?)^ *```$/gmu;

export interface Block {
  /** The last heading before it. */
  readonly heading: string;
  /** Empty for the output of a command. */
  readonly language: string;
  readonly code: string;
}

/** Returns the code blocks of a Markdown page, without the indentation of lists. */
export function blocksOf(page: string): readonly Block[] {
  const blocks: Block[] = [];
  let heading = '';
  for (const { groups = {} } of readPage(page).matchAll(PART)) {
    const { indent = '', language = '', code } = groups;
    if (code === undefined) heading = groups['heading'] ?? '';
    else blocks.push({ heading, language, code: code.replaceAll(new RegExp(`^${indent}`, 'gmu'), '') });
  }
  return blocks;
}

/** A release does not update the example versions of the upgrade guide, so this does. */
function readPage(page: string): string {
  const text = readText(page);
  if (page !== 'docs/operate/upgrades.md') return text;
  return text.replaceAll(/0\.([45])\.0/gu, (_, minor) => (minor === '4' ? OLD_VERSION : NEW_VERSION));
}

/** Returns the code of the blocks in one language below a heading. Throws if there is none. */
export function codeBelow(pages: readonly string[], heading: string, language: string): readonly string[] {
  const found = pages
    .flatMap(blocksOf)
    .filter((block) => block.heading === heading && block.language === language);
  if (found.length === 0) throw new Error(`no ${language} block below "${heading}" in ${pages.join(', ')}`);
  return found.map(({ code }) => code);
}
