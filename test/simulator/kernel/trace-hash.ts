const PRIME_A = 0x01000193;
const PRIME_B = 0x85ebca6b;

/**
 * An incremental hash of a simulation's trace. Comparing the hashes of two runs shows whether they were
 * identical.
 */
export class TraceHash {
  #a = 0x811c9dc5;
  #b = 0x9e3779b9;

  text(text: string): void {
    for (let at = 0; at < text.length; at += 1) this.#mix(text.charCodeAt(at));
    this.#mix(0xffff);
  }

  /** Adds a number to the hash. The number may have a fractional part. */
  number(value: number): void {
    this.#mix(value >>> 0);
    this.#mix(Math.floor(value / 2 ** 32) >>> 0);
    this.#mix(((value - Math.floor(value)) * 2 ** 32) >>> 0);
  }

  bytes(bytes: Uint8Array): void {
    // The body of `#mix` is inlined below for speed, because every byte of simulated traffic passes through
    // this loop.
    let a = this.#a;
    let b = this.#b;
    for (const byte of bytes) {
      a = Math.imul(a ^ byte, PRIME_A);
      b = Math.imul(b ^ byte ^ (a >>> 15), PRIME_B);
    }
    this.#a = a;
    this.#b = b;
    this.#mix(bytes.length);
  }

  /** Returns the hash as 16 lower-case hex digits. */
  hex(): string {
    return [this.#a, this.#b].map((lane) => (lane >>> 0).toString(16).padStart(8, '0')).join('');
  }

  /** Mixes a word into two 32-bit FNV-1a style hashes. The first hash is also mixed into the second. */
  #mix(word: number): void {
    this.#a = Math.imul(this.#a ^ word, PRIME_A);
    this.#b = Math.imul(this.#b ^ word ^ (this.#a >>> 15), PRIME_B);
  }
}
