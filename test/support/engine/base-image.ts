import { attempt, type Env, run } from './command.ts';
import { EngineMissing } from './missing.ts';

const BUILT = new URL('../../../dist/testing/containers/', import.meta.url).href;
/**
 * A process of its own, because testcontainers takes the engine's address from the variables of its process.
 */
const PROGRAM = `
import { Engine } from ${JSON.stringify(`${BUILT}engine.js`)};
import { ensureBaseImage } from ${JSON.stringify(`${BUILT}images.js`)};
const engine = await Engine.open();
const result = await ensureBaseImage(engine).then(
  (image) => ({ image }),
  (error) => (error.code === 'RESOURCE_UNAVAILABLE' ? { missing: error.message } : Promise.reject(error)),
);
await engine.close();
console.log(JSON.stringify(result));`;

/** Returns the name of the base image of `quorate-kv/testing`, which has Node.js. */
export async function ensureBaseImage(env: Env): Promise<string> {
  const { image, missing } = JSON.parse(
    await run(process.execPath, ['--input-type=module', '--eval', PROGRAM], { env, showsStderr: true }),
  );
  if (missing !== undefined) throw new EngineMissing(missing);
  return image;
}

export async function imageId(name: string, env: Env): Promise<string | null> {
  return (
    (await attempt('docker', ['image', 'inspect', '--format', '{{.Id}}', name], { env }))?.trim() ?? null
  );
}
