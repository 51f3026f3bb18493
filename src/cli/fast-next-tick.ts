import { createHook } from 'node:async_hooks';

/**
 * Keeps one of the objects that `process.nextTick` creates alive for good. Otherwise a full garbage collection frees
 * their hidden class, and V8 builds all later ones in a slow way: 500 ns instead of 100, which is 4 % of a leader's time
 * for etcd clients. Call this first, because loading the code of a command can already cause such a collection.
 */
export function keepNextTickFast(): void {
  const kept: object[] = [];
  const hook = createHook({ init: (_id, _type, _trigger, resource) => kept.push(resource) }).enable();
  process.nextTick(() => {});
  hook.disable();
  process.once('exit', () => kept.pop());
}
