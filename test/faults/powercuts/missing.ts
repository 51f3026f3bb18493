import { COMPILER, DISK_TOOLS, howToInstall, provide } from '../../support/engine/system-packages.ts';

/**
 * Thrown if power cuts cannot be simulated on this machine. The message tells users what is missing and what
 * to do.
 */
export class PowerCutsUnsupported extends Error {
  /** `why` consists of whole sentences. */
  constructor(why: string) {
    super(`Power loss cannot be simulated here. ${why}`);
    this.name = 'PowerCutsUnsupported';
  }
}

/** Installs missing tools if run as root on Debian. Calls `print` before it installs each package. */
export async function provideDiskTools(print: (line: string) => void): Promise<void> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) {
    throw new PowerCutsUnsupported(
      'It needs its own disks (loop devices, XFS), which requires root on Linux.',
    );
  }
  const missing = await provide([...DISK_TOOLS, COMPILER], print);
  if (missing.length > 0) throw new PowerCutsUnsupported(howToInstall(missing));
}
