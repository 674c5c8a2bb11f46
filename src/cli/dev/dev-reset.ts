/** The question before a data folder is deleted. */
import { createInterface } from 'node:readline/promises'
import type { Readable, Writable } from 'node:stream'
import { UsageError } from '../exit-codes.ts'

/** Where a person answers, if one is there. */
export type Keyboard = Readable & { readonly isTTY?: boolean }

/** Whether a person agrees: only `y` and `yes` do. Throws `UsageError` when nobody can be asked. */
export async function mayReset(folder: string, keyboard: Keyboard, screen: Writable): Promise<boolean> {
  if (keyboard.isTTY !== true) {
    throw new UsageError(`--reset deletes ${folder}: add --yes to confirm without a terminal`)
  }
  const terminal = createInterface({ input: keyboard, output: screen })
  // Ctrl-C and the end of the input are no answer, and so no.
  const ended = new Promise<string>((resolve) => terminal.once('close', () => resolve('')))
  try {
    const question = `Delete ${folder} with all topics and messages? [y/N] `
    const answer = await Promise.race([terminal.question(question), ended])
    return /^y(es)?$/i.test(answer.trim())
  } finally {
    terminal.close()
  }
}
