/** The question before a data folder is deleted. */
import type { Readable, Writable } from 'node:stream'
import { UsageError } from '../../ops/exit-codes.ts'
import { isConfirmed } from '../input/confirmation.ts'

/** Where a person answers, if one is there. */
export type Keyboard = Readable & { readonly isTTY?: boolean }

/** Whether a person agrees: only `y` and `yes` do. Throws `UsageError` when nobody can be asked. */
export async function mayReset(folder: string, keyboard: Keyboard, screen: Writable): Promise<boolean> {
  if (keyboard.isTTY !== true) {
    throw new UsageError(`--reset deletes ${folder}: add --yes to confirm without a terminal`)
  }
  return isConfirmed(`Delete ${folder} with all topics and messages?`, keyboard, screen)
}
