/** Finds a member's configuration in the output directory of `dledger init`. */
import { existsSync, readdirSync } from 'node:fs'
import { join, posix } from 'node:path'
import { MEMBER_CONFIG_PATH } from './deployment.ts'

/** The path of the first host's file, or `undefined` if `directory` is no such output or cannot be read. */
export function memberConfigIn(directory: string): string | undefined {
  return entriesOf(directory)
    .map((name) => join(directory, name, posix.basename(MEMBER_CONFIG_PATH)))
    .find((path) => existsSync(path))
}

function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory).sort()
  } catch {
    return []
  }
}
