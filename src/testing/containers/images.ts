/**
 * Provides the two images of a cluster. They stay on the engine for later runs.
 *
 *   image   contains                             made from
 *   base    Node.js and the tools for faults     the official Node.js image; without a registry, this host's binaries
 *   node    the base and the installed package   the files of the package. The tag is a hash of them
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';

import { systemClock } from '../../base/system-clock.ts';
import { messageOf } from '../../base/thrown.ts';
import { unavailableError } from './docker.ts';
import type { Engine } from './engine.ts';
import { copyFiles, findProgram, type ImageFiles, packageFiles, programFiles } from './image-files.ts';
import { NODE_UID } from './node-command.ts';

/** Without a registry in the name, TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX would redirect it to the mirror. */
const REPOSITORY = 'localhost/quorate-test';
/** The base of cluster/Dockerfile. */
const OFFICIAL_TAG = '26-bookworm-slim';
/**
 * A cluster needs only nft. The fault matrix also resets connections with ss, and fills disks with fallocate.
 */
const TOOLS = { nft: 'nftables', ss: 'iproute2', fallocate: 'util-linux' };
const HASH_CHARS = 16;
const PROGRESS_INTERVAL_MS = 5_000;
/** The node's user owns the files, because their modes depend on the umask of this process. */
const COPY_FILES = `COPY --chown=${NODE_UID}:${NODE_UID} root /`;

/**
 * Returns the name of the base image. Rejects with RESOURCE_UNAVAILABLE if neither way to make it is open.
 */
export async function ensureBaseImage(engine: Engine): Promise<string> {
  const tools = Object.keys(TOOLS).flatMap((name) => {
    const file = findProgram(name);
    return file === undefined ? [] : [{ name, file }];
  });
  const official = `${REPOSITORY}-base:${OFFICIAL_TAG}`;
  const local = `${REPOSITORY}-base:local-${process.versions.node}-${tools.map(({ name }) => name).join('-')}`;
  for (const image of [official, local]) if ((await imageId(engine, image)) !== null) return image;
  try {
    const from = await pullImage(engine, `node:${OFFICIAL_TAG}`);
    const install = `apt-get install -y --no-install-recommends ${Object.values(TOOLS).join(' ')}`;
    return await build(engine, official, [`FROM ${from}`, `RUN apt-get update && ${install}`], []);
  } catch (cause) {
    if (process.platform !== 'linux' || !tools.some(({ name }) => name === 'nft')) {
      const advice =
        'give Docker access to Docker Hub (or set TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX to a mirror) and the Debian mirrors, or on Linux install nftables on this host';
      throw unavailableError(`failed to build the base image (${messageOf(cause)})`, advice, cause);
    }
    process.stderr.write(
      `quorate: using this host's binaries until you remove the image ${local}: ${messageOf(cause)}\n`,
    );
  }
  const programs = [{ name: 'node', file: process.execPath }, ...tools];
  const files = await Promise.all(programs.map(({ name, file }) => programFiles(name, file)));
  // The last step also shows that Node.js runs without other files of this machine.
  const prepare = `fs.mkdirSync('/tmp', { recursive: true }); fs.chmodSync('/tmp', 0o1777); fs.writeFileSync('/etc/passwd', 'root:x:0:0:root:/:/bin/false\\n')`;
  const steps = ['FROM scratch', COPY_FILES, `RUN ${JSON.stringify(['node', '--eval', prepare])}`];
  return await build(engine, local, steps, files.flat());
}

/** Returns the name of an image with the installed package. */
export async function ensureNodeImage(engine: Engine, base: string): Promise<string> {
  const files = packageFiles();
  const hash = createHash('sha256').update(String(await imageId(engine, base)));
  for (const [target, source] of files) hash.update(`\0${target}\0`).update(readFileSync(source));
  const image = `${REPOSITORY}:${hash.digest('hex').slice(0, HASH_CHARS)}`;
  if ((await imageId(engine, image)) !== null) return image;
  const steps = [`FROM ${base}`, COPY_FILES, 'ENTRYPOINT ["node", "/app/dist/bin/quorate.js"]'];
  return await build(engine, image, steps, files);
}

/** Returns a name of the user's image that testcontainers does not redirect. A local image needs no pull. */
export async function ensureCustomImage(engine: Engine, image: string): Promise<string> {
  const name = (await imageId(engine, image)) === null ? await pullImage(engine, image) : image;
  if ([name, `${name}:latest`].includes(engine.library.ImageName.fromString(name).string)) return name;
  const tag = String(await imageId(engine, name)).slice(-HASH_CHARS);
  await engine.docker.getImage(name).tag({ repo: REPOSITORY, tag });
  return `${REPOSITORY}:${tag}`;
}

/**
 * Pulls an image unless the engine has it. Returns its name, to which testcontainers may have added a
 * registry.
 */
async function pullImage(engine: Engine, image: string): Promise<string> {
  const name = engine.library.ImageName.fromString(image);
  if ((await imageId(engine, name.string)) !== null) return name.string;
  using _ = showProgress(`pulling image ${name.string}`);
  await engine.client.image.pull(name).catch((cause: unknown) => {
    throw new Error(`failed to pull image ${name.string}: ${messageOf(cause).trim()}`, { cause });
  });
  return name.string;
}

/** Reports a slow step on standard error, and repeats it with the elapsed time until disposal. */
function showProgress(step: string): Disposable {
  const startMs = systemClock.now();
  const print = (suffix: string): void => void process.stderr.write(`quorate: ${step} ${suffix}\n`);
  print('(cached for later runs)');
  const printElapsed = (): void => print(`(${Math.round((systemClock.now() - startMs) / 1_000)} s)`);
  const timer = setInterval(printElapsed, PROGRESS_INTERVAL_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

async function imageId({ docker }: Engine, image: string): Promise<string | null> {
  return await docker
    .getImage(image)
    .inspect()
    .then(
      ({ Id }) => Id,
      () => null,
    );
}

/**
 * The files are in the directory `root` of the context. The builder of testcontainers would not say why a
 * build failed.
 */
async function build(
  engine: Engine,
  image: string,
  steps: readonly string[],
  files: ImageFiles,
): Promise<string> {
  using _ = showProgress(`building image ${image}`);
  const context = await mkdtemp(path.join(engine.dir, 'image-'));
  await copyFiles(files, path.join(context, 'root'));
  await writeFile(path.join(context, 'Dockerfile'), steps.join('\n'));
  // `forcerm` removes the container of a step that is interrupted. An engine may have no default network.
  const options = { t: image, forcerm: true, networkmode: 'host' };
  const output = await text(
    await engine.docker.buildImage({ context, src: ['Dockerfile', 'root'] }, options),
  );
  engine.library.log.debug(output, { imageName: image });
  await rm(context, { recursive: true });
  if ((await imageId(engine, image)) !== null) return image;
  throw new Error(`failed to build ${image}:\n${output.split('\n').slice(-8).join('\n')}`);
}
