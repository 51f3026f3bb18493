/** The command line loads this file on any version of Node.js, so it uses no recent syntax. */

const MIN_MAJOR = 26;
const MIN_MINOR = 14;

/** The oldest supported version, as in `engines` of package.json. */
export const MIN_NODEJS_VERSION: string = `${MIN_MAJOR}.${MIN_MINOR}`;

/** Whether Quorate cannot run on `version`, which is written like `26.1.0`. */
export function isNodejsTooOld(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major < MIN_MAJOR || (major === MIN_MAJOR && minor < MIN_MINOR);
}

export function nodejsTooOldMessage(version: string): string {
  return `Quorate requires Node.js ${MIN_NODEJS_VERSION} or later, but this is Node.js ${version}`;
}
