/**
 * Declares types for msgpackr's `eval`-free decoder, which ships without them. Web pages may forbid `eval`.
 */
declare module 'msgpackr/unpack-no-eval' {
  export { Unpackr } from 'msgpackr/unpack';
}
