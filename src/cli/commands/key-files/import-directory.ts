/** Reads the files of a directory as one release. Each file's keys are under its path without the extension. */
import { existsSync } from 'node:fs';
import { readdir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';

import { rejectForeignDataDirectory } from '../../../input/file-kinds.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { fileError } from '../../terminal/files.ts';
import {
  type FileEntry,
  type FormatFlags,
  inFile,
  type KeyFile,
  type KeyFileFormat,
  noticeOf,
} from './formats/key-file.ts';
import { EXTENSIONS, openKeyFile } from './formats/open-key-file.ts';

const SKIP_HINT = 'move it out of the directory, or begin its name with a dot';

/** Paths are relative to the directory, with `/` between their parts. */
interface Listing {
  readonly files: { readonly name: string; readonly format: KeyFileFormat }[];
  readonly hidden: string[];
  /** The hidden `.env` files, which the user may have meant to import. */
  readonly hiddenEnv: string[];
  readonly markdown: string[];
}

/** Rejects with INVALID_ARGUMENT if the keys of a file would be missing, because `--prune` would delete them. */
export async function openKeyDirectory(
  root: string,
  flags: FormatFlags,
  beforeParse: (bytes: number) => void,
): Promise<KeyFile> {
  rejectForeignDataDirectory(root, existsSync);
  if (flags.format !== undefined) {
    throw invalidArgumentError(
      '--format does not apply to a directory',
      'the extension of each file selects its format',
    );
  }
  const { files, hidden, hiddenEnv, markdown } = await listFiles(root);
  if (files.length === 0) {
    throw invalidArgumentError(
      `${root} has no files to import`,
      'hidden entries, such as .env, and Markdown files are skipped',
    );
  }
  const notices = [
    ...noticeOf('hidden entries skipped', hidden),
    ...noticeOf('hidden .env files skipped (to import one, name it NAME.env)', hiddenEnv),
    ...noticeOf('Markdown files skipped', markdown),
  ];
  const entries: FileEntry[] = [];
  const fileOfKey = new Map<string, string>();
  for (const { name, format } of files) {
    const file = path.join(root, name);
    const parsed = await readKeys(file, flagsFor(format, flags), beforeParse);
    const parent = name.slice(0, -path.extname(name).length);
    for (const entry of parsed.entries) {
      const key = `${parent}/${Buffer.from(entry.key).toString()}`;
      const first = fileOfKey.getOrInsert(key, file);
      if (first !== file) {
        throw invalidArgumentError(`the key ${JSON.stringify(key)} is in both ${first} and ${file}`);
      }
      entries.push({ ...entry, key, file });
    }
    notices.push(...parsed.notices.map((notice) => `${file}: ${notice}`));
  }
  return { entries, notices };
}

/** Follows symbolic links, of which a mounted ConfigMap consists. */
async function listFiles(root: string): Promise<Listing> {
  const listing: Listing = { files: [], hidden: [], hiddenEnv: [], markdown: [] };
  const visit = async (name: string, ancestors: readonly string[]): Promise<void> => {
    const file = path.join(root, name);
    const unreadable = (cause: unknown): never => {
      throw fileError('INVALID_ARGUMENT', `${file} cannot be read`, cause);
    };
    const found = await stat(file).catch(unreadable);
    if (!found.isDirectory()) {
      const format = found.isFile() ? EXTENSIONS.get(path.extname(name).toLowerCase()) : undefined;
      if (format !== undefined) listing.files.push({ name, format });
      else if (/\.(?:md|markdown)$/iu.test(name)) listing.markdown.push(name);
      else throw invalidArgumentError(`${file} is not a JSON, YAML, NAME.env or CSV file`, SKIP_HINT);
      return;
    }
    const real = await realpath(file).catch(unreadable);
    if (ancestors.includes(real)) throw invalidArgumentError(`${file} links to a directory that contains it`);
    const children = await readdir(file).catch(unreadable);
    if (children.length === 0 && name !== '') {
      throw invalidArgumentError(
        `${file} is an empty directory`,
        'check for a missing submodule or volume; if it is meant to be empty, add a file such as .gitkeep',
      );
    }
    for (const child of children.toSorted()) {
      const childName = path.posix.join(name, child);
      if (/^\.env(?:\.|$)/iu.test(child)) listing.hiddenEnv.push(childName);
      else if (child.startsWith('.')) listing.hidden.push(childName);
      else await visit(childName, [...ancestors, real]);
    }
  };
  await visit('', []);
  return listing;
}

/** Leaves out the options that the format would reject. */
function flagsFor(format: KeyFileFormat, { depth, documents, literal, ...shared }: FormatFlags): FormatFlags {
  return {
    ...shared,
    ...((format === 'json' || format === 'yaml') && depth !== undefined && { depth }),
    ...(format === 'yaml' && documents !== undefined && { documents, isInDirectory: true }),
    ...(format === 'env' && literal !== undefined && { literal }),
  };
}

async function readKeys(
  file: string,
  flags: FormatFlags,
  beforeParse: (bytes: number) => void,
): Promise<KeyFile & { readonly entries: readonly FileEntry[] }> {
  const parsed = await openKeyFile(file, file, flags, beforeParse).catch((error: unknown) => {
    throw QuorateError.is(error) ? inFile(file, error) : error;
  });
  const { entries, notices } = parsed;
  if (parsed.export !== undefined || typeof entries === 'function') {
    throw invalidArgumentError(
      `${file} is an export, whose keys already have their prefix`,
      'import it separately, or if it is a plain document, put a line break after its first {',
    );
  }
  if (entries.length === 0) {
    throw invalidArgumentError(`${file} has no keys`, `check the step that writes it, or ${SKIP_HINT}`);
  }
  return { entries, notices };
}
