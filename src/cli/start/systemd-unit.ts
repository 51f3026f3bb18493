/**
 * Reads from the files of a service how systemd would start it (systemd.unit(5), systemd.service(5), systemd.exec(5)).
 * Asking systemd would need D-Bus and a fork of the node, and would miss the edits since the last `daemon-reload`.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { split } from 'shlex';
import { QuorateError } from '../../wire/errors.ts';

/** A file in an earlier directory hides those of the same name in later directories. */
const UNIT_DIRECTORIES = ['/etc', '/run', '/usr/local/lib', '/usr/lib'].map(
  (root) => `${root}/systemd/system`,
);
const PROGRAM_DIRECTORIES = ['/usr/local', '/usr', ''].flatMap((root) => [`${root}/sbin`, `${root}/bin`]);
/** The escapes, specifiers and variables that systemd replaces, and this reader does not. */
const EXPANDED = /[\\%$]/u;
/** The directives that decide which files and ports a process can use. */
const SANDBOX = /Director|Paths$|^Protect|^Private|Credential|Capabilit|User$|Group|^ExecStartPre$/u;
/** With PrivateTmp, systemd sees other files there than this process. */
const PRIVATE_PATH = /^-?(?:\/var)?\/tmp\//u;

export interface Unit {
  readonly name: string;
  readonly dirs: readonly string[];
}

export interface Invocation {
  readonly command: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  readonly sandbox: Directives;
}

/** The values of each directive, without those that a later empty assignment has removed. */
type Directives = ReadonlyMap<string, readonly string[]>;

/** Returns the system service to which this process belongs, or null. */
export async function findOwnUnit(): Promise<Unit | null> {
  const groups = await readFile('/proc/self/cgroup', 'utf8').catch(() => '');
  const name = /:(?:\/[^/\n]+\.slice)+\/([^/\n]+\.service)$/mu.exec(groups)?.[1];
  return name === undefined ? null : { name, dirs: UNIT_DIRECTORIES };
}

/**
 * Returns null if a file is not readable for this user, or needs an expansion. Rejects with CONFIG_INVALID if systemd
 * would not run the command.
 */
export async function readInvocation(unit: Unit): Promise<Invocation | null> {
  const texts = await readUnitFiles(unit);
  if (texts === null) return null;
  const directives = parseService(texts);
  const [line, ...more] = directives.get('ExecStart') ?? [];
  if (line === undefined) throw unitError(unit, 'has no ExecStart');
  if (more.length > 0)
    throw unitError(unit, 'has more than one ExecStart: a drop-in needs an empty ExecStart= first');
  for (const each of [...(directives.get('ExecStartPre') ?? []), line]) await requireProgram(unit, each);
  const variables = await readVariables(unit, directives);
  if (variables === null || EXPANDED.test(line)) return null;
  const sandbox = new Map([...directives].filter(([name]) => SANDBOX.test(name)));
  return { command: wordsOf(line), variables, sandbox };
}

/** Hides the value of each NAME=VALUE in `problem`, because it may be a secret. */
export function unitError({ name }: Unit, problem: string): QuorateError {
  const hint = `Correct the unit (systemctl cat ${name} shows its files), and run systemctl daemon-reload.`;
  return new QuorateError('CONFIG_INVALID', `the unit ${name} ${problem.replaceAll(/=[^\s']+/gu, '=…')}`, {
    details: { hint },
  });
}

/** Returns the texts of the unit and its drop-ins, in the order in which they apply. */
async function readUnitFiles(unit: Unit): Promise<readonly string[] | null> {
  const main = await findFile(unit.dirs, unit.name);
  if (main === null) throw unitError(unit, 'was deleted');
  const dropIns = new Map<string, string>();
  for (const dir of unit.dirs.toReversed().map((each) => path.join(each, `${unit.name}.d`))) {
    const names = await readdir(dir).catch((error: NodeJS.ErrnoException) => (isMissing(error) ? [] : null));
    if (names === null) return null;
    for (const name of names) if (/^[^.].*\.conf$/u.test(name)) dropIns.set(name, path.join(dir, name));
  }
  const texts: string[] = [];
  for (const file of [main, ...[...dropIns.keys()].toSorted().flatMap((name) => dropIns.get(name) ?? [])]) {
    const text = await readText(file).catch(() => null);
    if (text === null) return null;
    texts.push(text);
  }
  if (texts[0] === '') throw unitError(unit, 'is masked or empty');
  return texts;
}

function parseService(texts: readonly string[]): Directives {
  const values = new Map<string, readonly string[]>();
  for (const text of texts) {
    let section = '';
    for (const line of withoutComments(text)
      .replaceAll(/\\(?:\r?\n|$)/gu, ' ')
      .split('\n')) {
      section = /^\s*\[(.*)\]\s*$/u.exec(line)?.[1] ?? section;
      const [name, value] = parseAssignment(line) ?? [];
      if (section !== 'Service' || name === undefined) continue;
      values.set(name, value ? [...(values.get(name) ?? []), value] : []);
    }
  }
  return values;
}

async function requireProgram(unit: Unit, line: string): Promise<void> {
  // A prefix allows the command to fail, or runs it outside the sandbox of this process.
  if (/^[-@:+!|]/u.test(line) || EXPANDED.test(line)) return;
  const [program] = wordsOf(line);
  if (program === undefined) throw unitError(unit, 'has a command with a quote that is not closed');
  if ((await findFile(PROGRAM_DIRECTORIES, program)) === null)
    throw unitError(unit, `runs ${program}, which does not exist`);
}

async function readVariables(unit: Unit, directives: Directives): Promise<Invocation['variables'] | null> {
  const [lines, files] = [directives.get('Environment') ?? [], directives.get('EnvironmentFile') ?? []];
  if (EXPANDED.test([...lines, ...files].join('')) || /[*?[]/u.test(files.join(''))) return null;
  if (directives.has('UnsetEnvironment')) return null;
  if (directives.has('PrivateTmp') && files.some((file) => PRIVATE_PATH.test(file))) return null;
  const assignments = lines.flatMap((line) => wordsOf(line)).filter((word) => /^\w+=/u.test(word));
  // systemd ignores a relative path. A leading "-" makes the file optional.
  for (const file of files.filter((each) => /^-?\//u.test(each))) {
    const text = await readText(file.replace(/^-/u, '')).then(
      withoutComments,
      (error: NodeJS.ErrnoException) => {
        if (!isMissing(error)) return null;
        if (file.startsWith('-')) return '';
        throw unitError(unit, `needs the EnvironmentFile ${file}, which does not exist`);
      },
    );
    if (text === null || text.includes('\\')) return null;
    assignments.push(
      ...text.split('\n').map((line) => line.replace(/^([^=]*=)\s*(["'])(.*?)\2?\s*$/u, '$1$3')),
    );
  }
  return Object.fromEntries(assignments.map((each) => parseAssignment(each)).filter((each) => each !== null));
}

/** Rejects for a pipe, which would block a thread until a process writes to it. */
async function readText(file: string): Promise<string> {
  if ((await stat(file)).isFIFO()) throw new Error(`${file} is a pipe`);
  return await readFile(file, 'utf8');
}

function withoutComments(text: string): string {
  return text.replaceAll(/^[\t ]*[#;][^\n]*\n?/gmu, '');
}

function parseAssignment(text: string): readonly [string, string] | null {
  const [, name, value = ''] = /^(\w+)\s*=\s*(.*)$/u.exec(text.trim()) ?? [];
  return name === undefined ? null : [name, value];
}

/** Returns no words if a quote is not closed. */
export function wordsOf(line: string): readonly string[] {
  try {
    return split(line);
  } catch {
    return [];
  }
}

/** Returns the first path that exists, or that this user cannot examine. `name` may be absolute. */
async function findFile(dirs: readonly string[], name: string): Promise<string | null> {
  for (const file of dirs.map((dir) => path.resolve(dir, name)))
    if (!(await stat(file).then(() => false, isMissing))) return file;
  return null;
}

function isMissing(error: NodeJS.ErrnoException): boolean {
  return error.code === 'ENOENT';
}
