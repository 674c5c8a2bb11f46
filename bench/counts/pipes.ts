/** A blocking channel of JSON lines over two named pipes. A process that waits on it runs no event loop. */
import { execFileSync } from 'node:child_process'
import { openSync, readSync, writeFileSync } from 'node:fs'

export class Pipes<Sent, Received> {
  readonly #input: number
  readonly #output: number
  readonly #buffer = Buffer.alloc(65_536)

  static create(prefix: string): void {
    execFileSync('mkfifo', [`${prefix}.orders`, `${prefix}.answers`])
  }

  /** Blocks until the other side opens the pipes too. */
  constructor(prefix: string, side: 'driver' | 'member') {
    const isDriver = side === 'driver'
    const orders = openSync(`${prefix}.orders`, isDriver ? 'w' : 'r')
    const answers = openSync(`${prefix}.answers`, isDriver ? 'r' : 'w')
    this.#input = isDriver ? answers : orders
    this.#output = isDriver ? orders : answers
  }

  send(value: Sent): void {
    writeFileSync(this.#output, `${JSON.stringify(value)}\n`)
  }

  /** Rule: the sides alternate, so at most one line is in a pipe. */
  receive(): Received {
    let line = ''
    while (!line.endsWith('\n')) {
      const size = readSync(this.#input, this.#buffer)
      if (size === 0) throw new Error('the process at the other end of the pipe has exited')
      line += this.#buffer.toString('latin1', 0, size)
    }
    return JSON.parse(line) as Received
  }
}
