/** What engine.ts provides to the tests that it runs. */
export { LABEL } from './cleanup.ts';

/** Returns the image that was built from cluster/Dockerfile. */
export function nodeImage(): string {
  const image = process.env['QUORATE_TEST_IMAGE'];
  if (image === undefined) {
    throw new Error('QUORATE_TEST_IMAGE is not set: run container tests by npm run test:containers');
  }
  return image;
}
