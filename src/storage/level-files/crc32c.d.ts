/** The package declares only its CRC-32, whose functions have the same types. */
declare module 'crc-32/crc32c.js' {
  export { buf } from 'crc-32';
}
