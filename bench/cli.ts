/** Runs `dledger-cli` as an operator does. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { projectFolder } from './children.ts'

const CLI_MS_MAX = 60_000

/** Returns the standard output of the CLI of a build. Rejects with its error output unless it exits with 0. */
export function runCli(args: readonly string[], build = projectFolder()): Promise<string> {
  const program = join(build, 'bin', 'dledger-cli.cjs')
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [program, ...args], { timeout: CLI_MS_MAX }, (error, out, notes) => {
      if (error === null) resolve(out)
      else reject(new Error(`dledger-cli ${args.join(' ')}: ${notes || out || error.message}`))
    })
  })
}
