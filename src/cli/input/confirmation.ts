/** Asks a person at a terminal before something is deleted. */
import { createInterface } from 'node:readline/promises'
import type { Readable, Writable } from 'node:stream'

/** Only `y` and `yes` confirm. Ctrl-C and the end of the input do not. */
export async function isConfirmed(question: string, keyboard: Readable, screen: Writable): Promise<boolean> {
  const terminal = createInterface({ input: keyboard, output: screen })
  const ended = new Promise<string>((resolve) => terminal.once('close', () => resolve('')))
  try {
    const answer = await Promise.race([terminal.question(`${question} [y/N] `), ended])
    return /^y(es)?$/i.test(answer.trim())
  } finally {
    terminal.close()
  }
}
