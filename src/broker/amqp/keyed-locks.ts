/** Runs tasks that share a key one at a time, in the order of their calls. */

export class KeyedLocks<Key> {
  /** Resolves when the last task with the key has ended. */
  readonly #tails = new Map<Key, Promise<unknown>>()

  isHeld(key: Key): boolean {
    return this.#tails.has(key)
  }

  /** A task queues for all its keys at once, so two tasks never wait for each other. */
  run<T>(keys: ReadonlySet<Key>, task: () => Promise<T>): Promise<T> {
    const earlier = [...keys].flatMap((key) => this.#tails.get(key) ?? [])
    const result = earlier.length === 0 ? task() : Promise.all(earlier).then(task)
    const end = (): void => {
      for (const key of keys) if (this.#tails.get(key) === tail) this.#tails.delete(key)
    }
    const tail = result.then(end, end)
    for (const key of keys) this.#tails.set(key, tail)
    return result
  }
}
