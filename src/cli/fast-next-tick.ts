import { createHook } from 'node:async_hooks';

/**
 * Keeps `process.nextTick` fast by holding a permanent reference to one of its internal tick objects. Without that
 * reference, a full garbage collection frees the objects' hidden class, and each later call takes 500 ns instead of
 * 100 ns. That costs a leader 4 % of its time when it serves etcd clients. Call this function first at startup, because
 * even loading a command's code can trigger a full collection.
 */
export function keepNextTickFast(): void {
  const kept: object[] = [];
  const hook = createHook({ init: (_id, _type, _trigger, resource) => kept.push(resource) }).enable();
  process.nextTick(() => {});
  hook.disable();
  process.once('exit', () => kept.pop());
}
