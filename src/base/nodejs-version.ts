/** The command line loads this file on any version of Node.js, so it uses no recent syntax. */

/** The oldest supported major version, as in `engines` of package.json. */
export const MIN_NODEJS_MAJOR = 26;

/** Whether Quorate cannot run on `version`, which is written like `26.1.0`. */
export function isNodejsTooOld(version: string): boolean {
  return Number.parseInt(version, 10) < MIN_NODEJS_MAJOR;
}

export function nodejsTooOldMessage(version: string): string {
  return `Quorate requires Node.js ${MIN_NODEJS_MAJOR} or later, but this is Node.js ${version}`;
}
