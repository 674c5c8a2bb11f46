/** Runs asynchronous tasks one at a time, in the order of the calls. A task that fails affects only its own caller. */
export class Mutex {
  #tail: Promise<void> = Promise.resolve()

  /** Not reentrant: a task that awaits another task of the same mutex never ends. */
  async run<Result>(task: () => Promise<Result> | Result): Promise<Result> {
    const result = this.#tail.then(task)
    this.#tail = result.then(ignore, ignore)
    // `async` gives the caller a promise of its own, so an unhandled failure still ends the process.
    return result
  }

  /** Resolves when the tasks submitted so far have ended. Never rejects. */
  settled(): Promise<void> {
    return this.#tail
  }
}

function ignore(): void {}
