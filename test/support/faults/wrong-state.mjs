// Loaded into the node (NODE_OPTIONS --import). On SIGPWR, changes the state in the node's memory once, as a
// defective memory module could.
import { Session } from 'node:inspector/promises';

process.on('SIGPWR', () => {
  corruptState().catch((/** @type {unknown} */ error) => {
    throw error;
  });
});

/**
 * The program is bundled, so no module exports its state machine. It is found among all objects in memory.
 */
async function corruptState() {
  const session = new Session();
  session.connect();
  const { result } = await session.post('Runtime.evaluate', { expression: 'Object.prototype' });
  const { objects } = await session.post('Runtime.queryObjects', {
    prototypeObjectId: String(result.objectId),
  });
  const { exceptionDetails } = await session.post('Runtime.callFunctionOn', {
    objectId: String(objects.objectId),
    functionDeclaration: String(corrupt),
  });
  session.disconnect();
  if (exceptionDetails !== undefined) throw new Error(exceptionDetails.exception?.description);
}

/** Runs in the program, with an array of all its objects as `this`. @this {object[]} */
function corrupt() {
  const aheadMs = 60_000;
  const machine = this.map((each) => Object.getPrototypeOf(each)).find(
    (kind) => Object.hasOwn(kind, 'begin') && Object.hasOwn(kind, 'leasesDue'),
  );
  if (machine === undefined) throw new Error('there is no state machine');
  const { begin } = machine;
  machine.begin = function beginWrong(
    /** @type {unknown} */ position,
    /** @type {{ clusterTimeMs: number }} */ batch,
    /** @type {readonly unknown[]} */ ...others
  ) {
    machine.begin = begin;
    return begin.call(this, position, { ...batch, clusterTimeMs: batch.clusterTimeMs + aheadMs }, ...others);
  };
}
