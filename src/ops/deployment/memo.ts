/** Caches results by a text. A plan renders and parses each host's YAML many times, and that is most of its work. */

const RESULTS_MAX = 1_024

/** Rule: `key` determines the result, and no caller changes a result. A `compute` that throws is not cached. */
export class Memo<Result> {
  readonly #results = new Map<string, { readonly value: Result }>()

  get(key: string, compute: () => Result): Result {
    const known = this.#results.get(key)
    if (known !== undefined) return known.value
    const value = compute()
    if (this.#results.size >= RESULTS_MAX) this.#results.clear()
    this.#results.set(key, { value })
    return value
  }
}
