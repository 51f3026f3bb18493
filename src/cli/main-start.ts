/** The program that has only `start`. */
import { createHook } from 'node:async_hooks';

import { runProcess } from './run-process.ts';
import { addStartCommand } from './start/command.ts';

keepNextTickFast();
await runProcess((program, { io, setExitCode }) => void addStartCommand(program, io, setExitCode));

/**
 * Keeps `process.nextTick` fast by holding a permanent reference to one of the objects that it creates
 * internally. If no such object is alive, a full garbage collection frees their V8 hidden class. Each later
 * `nextTick` call then takes 500 ns instead of 100 ns, which costs a leader that serves etcd clients 4 % of
 * its time. Call this function first at startup, because even loading a command's code can trigger a full
 * collection.
 */
function keepNextTickFast(): void {
  const kept: object[] = [];
  const hook = createHook({ init: (_id, _type, _trigger, resource) => kept.push(resource) }).enable();
  process.nextTick(() => {});
  hook.disable();
  process.once('exit', () => kept.pop());
}
