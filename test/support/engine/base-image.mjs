/**
 * Provides the image below a node's image, and the image with the tools for faults. Both come from the official Node
 * image, or from this machine's programs if no registry is reachable.
 */
import { copyFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { attempt, linesOf, run } from './command.mjs';
import { EngineMissing } from './missing.mjs';
import { FAULT_TOOLS, findProgram, howToInstall, missingOf } from './system-packages.mjs';

/**
 * @typedef {Readonly<Record<string, string>>} Env
 * @typedef {object} BaseImages
 * @property {string} base has Node
 * @property {string} tools has Node and `TOOLS`
 */

/** For a slow download. The engine gives up by itself on a registry that it cannot reach. */
const DOWNLOAD_TIMEOUT_MS = 120_000;
/** The optional programs run on this machine, not in containers. */
const TOOLS = FAULT_TOOLS.filter(({ optional }) => optional !== true);

/**
 * @param {string} dockerfile its text, which names the image it would have
 * @param {Env} env @param {(line: string) => void} print @returns {Promise<BaseImages>}
 */
export async function provideBaseImages(dockerfile, env, print) {
  const wanted = /^ARG BASE_IMAGE=(\S+)$/mu.exec(dockerfile)?.[1];
  if (wanted === undefined) throw new Error('cluster/Dockerfile names no BASE_IMAGE');
  // A new tool needs a new image.
  const prefix = `quorate-tools:${TOOLS.map(({ program }) => program).join('-')}`;
  const official = { base: wanted, tools: `${prefix}-${wanted.replaceAll(/[^\w.-]/gu, '-')}` };
  const name = `${prefix}-local-${process.versions.node}-${process.arch}`;
  const local = { base: name, tools: name };
  for (const images of [official, local]) if (await exist(images, env)) return images;
  if (await download(official, env)) return official;
  await importLocalPrograms(name, env);
  print(`could not download ${wanted} and the tools for faults: made ${name} from this machine's programs`);
  return local;
}

/** @param {string} name @param {Env} env @returns {Promise<string | null>} */
export async function imageId(name, env) {
  return (
    (await attempt('docker', ['image', 'inspect', '--format', '{{.Id}}', name], { env }))?.trim() ?? null
  );
}

/** @param {BaseImages} images @param {Env} env */
async function exist({ base, tools }, env) {
  return (await attempt('docker', ['image', 'inspect', base, tools], { env })) !== null;
}

/** Pulls the base image and installs the tools on top of it. @param {BaseImages} images @param {Env} env */
async function download({ base, tools }, env) {
  const options = { env, timeoutMs: DOWNLOAD_TIMEOUT_MS };
  const pulled = (await imageId(base, env)) ?? (await attempt('docker', ['pull', '--quiet', base], options));
  if (pulled === null) return false;
  const packages = TOOLS.flatMap((tool) => tool.packages).join(' ');
  const input = `FROM ${base}\nRUN apt-get update && apt-get install -y --no-install-recommends ${packages}\n`;
  // The engine that daemon.mjs starts has no default network.
  const build = ['build', '--force-rm', '--network', 'host', '--tag', tools, '-'];
  return (await attempt('docker', build, { ...options, input })) !== null;
}

/** Imports Node and the tools, with their shared libraries at their original paths. @param {string} name @param {Env} env */
async function importLocalPrograms(name, env) {
  const need = 'The container tests could not download their images. Make a registry reachable for Docker';
  if (process.platform !== 'linux') throw new EngineMissing(`${need}.`);
  const missing = missingOf(TOOLS);
  if (missing.length > 0)
    throw new EngineMissing(`${need}, or provide the tools for them. ${howToInstall(missing)}`);
  const programs = new Map(TOOLS.map(({ program }) => [program, findProgram(program) ?? program]));
  programs.set('node', process.execPath);
  const folder = await mkdtemp(path.join(tmpdir(), 'quorate-base-'));
  try {
    const root = path.join(folder, 'root');
    for (const [program, file] of programs) await placeProgram(program, file, root);
    await mkdir(path.join(root, 'tmp'), { recursive: true });
    await mkdir(path.join(root, 'etc'), { recursive: true });
    await writeFile(path.join(root, 'etc/passwd'), 'root:x:0:0:root:/:/bin/false\n');
    const archive = path.join(folder, 'root.tar');
    const forAll = ['--owner=0', '--group=0', '--mode=a+rX'];
    await run('tar', ['--create', '--file', archive, ...forAll, '--directory', root, '.']);
    const change = ['--change', 'ENV PATH=/usr/local/bin:/usr/bin:/bin'];
    await run('docker', ['import', ...change, archive, name], { env });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Copies a program and its shared libraries into the files of an image. @param {string} name @param {string} file @param {string} root */
export async function placeProgram(name, file, root) {
  await place(file, path.join(root, 'usr/local/bin', name));
  for (const library of await librariesOf(file)) await place(library, path.join(root, library));
}

/** `ldd` fails for a program that is linked statically. @param {string} program */
async function librariesOf(program) {
  const lines = linesOf((await attempt('ldd', [program])) ?? '');
  return lines.map((line) => /(\/\S+) \(0x/u.exec(line)?.[1]).filter((each) => each !== undefined);
}

/** @param {string} from @param {string} to */
async function place(from, to) {
  await mkdir(path.dirname(to), { recursive: true });
  // Programs share libraries, and an earlier copy can be read-only.
  await rm(to, { force: true });
  await copyFile(from, to);
}
