import { readFile } from 'node:fs/promises';

export const MIB = 1024 * 1024;

/** The memory of a process. */
export async function residentBytes(pid: number): Promise<number> {
  return await fieldOf(pid, 'VmRSS');
}

/** The peak memory. */
export async function peakResidentBytes(pid: number): Promise<number> {
  return await fieldOf(pid, 'VmHWM');
}

/** Returns the resident memory without mapped files. */
export async function anonymousBytes(pid: number): Promise<number> {
  return await fieldOf(pid, 'RssAnon');
}

async function fieldOf(pid: number, name: 'VmRSS' | 'VmHWM' | 'RssAnon'): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'mu').exec(status)?.[1] ?? 0) * 1_024;
}
