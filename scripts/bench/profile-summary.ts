/** The time that functions used themselves, without the functions that they called. */
import type { CallFrame, Profile } from './inspector.ts';

export interface Share {
  readonly name: string;
  /** The share of the time that was not idle. */
  readonly share: number;
}

const IDLE = '(idle)';

/** Sums by directory of src, package, Node itself, and garbage collector. */
export function byStage(profile: Profile): Share[] {
  return shares(profile, stageOf);
}

export function byFunction(profile: Profile): Share[] {
  return shares(profile, ({ functionName, url, lineNumber }) => {
    if (url === '') return functionName;
    return `${functionName || '(anonymous)'} ${shortened(url)}:${lineNumber + 1}`;
  });
}

/** The largest is first. */
function shares({ nodes, samples, timeDeltas }: Profile, nameOf: (frame: CallFrame) => string): Share[] {
  const names = new Map(nodes.map((node) => [node.id, nameOf(node.callFrame)]));
  const selfUs = new Map<string, number>();
  samples.forEach((id, index) => {
    const name = names.get(id) ?? '(unknown)';
    // A sample lasts until the next one.
    selfUs.set(name, (selfUs.get(name) ?? 0) + (timeDeltas[index + 1] ?? 0));
  });
  selfUs.delete(IDLE);
  const busyUs = [...selfUs.values()].reduce((sum, us) => sum + us, 0);
  return [...selfUs]
    .map(([name, us]) => ({ name, share: us / busyUs }))
    .toSorted((a, b) => b.share - a.share);
}

function stageOf({ functionName, url }: CallFrame) {
  if (url === '') return functionName.startsWith('(') ? functionName : 'native functions';
  if (url.startsWith('node:')) return 'Node';
  const found = /\/node_modules\/((?:@[^/]+\/)?[^/]+)|\/dist\/([^/]+)\/|\/(scripts)\//u.exec(url);
  return found?.[1] ?? found?.[2] ?? found?.[3] ?? url;
}

function shortened(url: string) {
  return url.replace(/^.*\/(?=node_modules\/|dist\/|scripts\/)/u, '');
}
