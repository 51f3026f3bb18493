import { type Env, linesOf, run } from './command.ts';

/** The label of every container, network and volume of the container tests. */
export const LABEL = 'dev.quorate.test';

/**
 * Removes all containers, networks and volumes with our label, and returns their number. Networks and volumes
 * are removed after the containers that use them.
 */
export async function removeLeftovers(env: Env): Promise<number> {
  const filter = ['--quiet', '--filter', `label=${LABEL}`];
  const containers = linesOf(await run('docker', ['ps', '--all', ...filter], { env }));
  if (containers.length > 0) await run('docker', ['rm', '--force', '--volumes', ...containers], { env });
  const networks = linesOf(await run('docker', ['network', 'ls', ...filter], { env }));
  if (networks.length > 0) await run('docker', ['network', 'rm', ...networks], { env });
  const volumes = linesOf(await run('docker', ['volume', 'ls', ...filter], { env }));
  if (volumes.length > 0) await run('docker', ['volume', 'rm', ...volumes], { env });
  return containers.length + networks.length + volumes.length;
}
