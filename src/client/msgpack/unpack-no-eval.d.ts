/**
 * Types for the build of msgpackr's decoder that uses no `eval`, which web pages may forbid. It ships without types.
 */
declare module 'msgpackr/unpack-no-eval' {
  export { Unpackr } from 'msgpackr/unpack';
}
