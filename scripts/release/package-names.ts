/**
 * Finds out whether the names of the packages belong to this repository on npm
 * (CONTRIBUTING.md#one-time-setup).
 */
import { CommandFailed, run } from '../../test/support/engine/command.ts';

/**
 * In the order of publication. The name `quorate` appears to belong to an unrelated tool, so pages give npx
 * one of these names or `--no`.
 */
export const PACKAGE_NAMES = ['quorate-kv-client', 'quorate-kv'];

export function repositoryUrlOf(owner: string): string {
  return `git+https://github.com/${owner}/quorate.git`;
}

/**
 * Returns the names that the registry does not have. Throws if a package names another repository or none, or
 * if the registry cannot be asked.
 */
export async function findFreeNames(owner: string, npmOptions: readonly string[]): Promise<string[]> {
  const ownUrl = repositoryUrlOf(owner);
  const free: string[] = [];
  for (const name of PACKAGE_NAMES) {
    const url = await publishedRepositoryOf(name, npmOptions);
    if (url === null) {
      free.push(name);
    } else if (url.toLowerCase() !== ownUrl.toLowerCase()) {
      throw new Error(
        `the npm package ${name} appears to belong to someone else: its repository is ${url || 'missing'}, not ${ownUrl}. See CONTRIBUTING.md#choose-another-name`,
      );
    }
  }
  return free;
}

/** Throws unless every package exists and names this repository. */
export async function requireOwnNames(owner: string, npmOptions: readonly string[]): Promise<void> {
  const free = await findFreeNames(owner, npmOptions);
  if (free.length === 0) return;
  throw new Error(
    `not reserved on npm: ${free.join(', ')}. Follow CONTRIBUTING.md#one-time-setup, and retry`,
  );
}

/**
 * Returns the repository of a package's latest version: empty if it names none, and null if there is no
 * package.
 */
async function publishedRepositoryOf(name: string, npmOptions: readonly string[]) {
  try {
    return (await run('npm', ['view', name, 'repository.url', '--loglevel', 'error', ...npmOptions])).trim();
  } catch (error) {
    if (error instanceof CommandFailed && /\bE404\b/u.test(error.stderr)) return null;
    throw error;
  }
}
