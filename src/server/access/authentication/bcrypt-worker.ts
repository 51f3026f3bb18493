/** A thread that compares one password with one hash of bcrypt. */
import { parentPort, workerData } from 'node:worker_threads';
import { compareSync } from 'bcryptjs';

const [password = '', hash = ''] = Array.isArray(workerData) ? workerData.map(String) : [];
// oxlint-disable-next-line unicorn/require-post-message-target-origin -- that rule is about windows
parentPort?.postMessage(compareSync(password, hash));
