/** Finds the members' configurations in the output directory of `dledger init`. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'

const MEMBER_CONFIG = /^member(?:-.+)?\.yaml$/

/** The first host's files, in the order of the groups. Empty if `directory` is no such output or cannot be read. */
export function memberConfigsIn(directory: string): string[] {
  return configsByHost(directory)[0] ?? []
}

/** The files of all hosts. Each lists only the members at its own site. */
export function allConfigsIn(directory: string): string[] {
  return configsByHost(directory).flat()
}

function configsByHost(directory: string): string[][] {
  const configsOf = (host: string): string[] =>
    entriesOf(join(directory, host))
      .filter((name) => MEMBER_CONFIG.test(name))
      // The names differ only in a number.
      .sort((a, b) => a.length - b.length)
      .map((name) => join(directory, host, name))
  return entriesOf(directory)
    .map(configsOf)
    .filter((paths) => paths.length > 0)
}

function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory).sort()
  } catch {
    return []
  }
}
