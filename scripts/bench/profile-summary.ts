/**
 * The time that functions used themselves, without the functions that they called.
 * @typedef {import('./inspector.mjs').Profile} Profile
 * @typedef {import('./inspector.mjs').CallFrame} CallFrame
 * @typedef {{ name: string, share: number }} Share of the time that was not idle
 */

const IDLE = '(idle)';

/** Sums by directory of src, package, Node itself, and garbage collector. @param {Profile} profile */
export function byStage(profile) {
  return shares(profile, stageOf);
}

/** @param {Profile} profile */
export function byFunction(profile) {
  return shares(profile, ({ functionName, url, lineNumber }) => {
    if (url === '') return functionName;
    return `${functionName || '(anonymous)'} ${shortened(url)}:${lineNumber + 1}`;
  });
}

/**
 * The largest is first.
 * @param {Profile} profile
 * @param {(frame: CallFrame) => string} nameOf
 * @returns {Share[]}
 */
function shares({ nodes, samples, timeDeltas }, nameOf) {
  const names = new Map(nodes.map((node) => [node.id, nameOf(node.callFrame)]));
  /** @type {Map<string, number>} */
  const selfUs = new Map();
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

/** @param {CallFrame} frame */
function stageOf({ functionName, url }) {
  if (url === '') return functionName.startsWith('(') ? functionName : 'native functions';
  if (url.startsWith('node:')) return 'Node';
  const found = /\/node_modules\/((?:@[^/]+\/)?[^/]+)|\/dist\/([^/]+)\/|\/(scripts)\//u.exec(url);
  return found?.[1] ?? found?.[2] ?? found?.[3] ?? url;
}

/** @param {string} url */
function shortened(url) {
  return url.replace(/^.*\/(?=node_modules\/|dist\/|scripts\/)/u, '');
}
