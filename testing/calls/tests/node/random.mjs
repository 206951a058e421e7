/** A seeded generator: xorshift32 (Marsaglia, "Xorshift RNGs", 2003). */
export class Random {
  #state

  constructor(seed) {
    // Small seeds would give similar first numbers, and the state must not be 0.
    this.#state = Math.imul(seed + 1, 0x9e3779b1) || 1
  }

  /** Returns a number from 0 up to, but excluding, `end`. */
  below(end) {
    this.#state ^= this.#state << 13
    this.#state ^= this.#state >>> 17
    this.#state ^= this.#state << 5
    return ((this.#state >>> 0) / 2 ** 32) * end
  }

  chance(probability) {
    return this.below(1) < probability
  }

  pick(...choices) {
    return choices[Math.floor(this.below(choices.length))]
  }

  /** Returns a generator whose choices do not shift the later ones of this generator. */
  fork() {
    return new Random(Math.floor(this.below(2 ** 31)))
  }
}
