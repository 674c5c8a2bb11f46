/** Runs `dledger-cli` as an operator does. */
import { execFile } from 'node:child_process'
import { dirname, join } from 'node:path'
import type { Credentials } from '../../src/rpc/client-security.ts'
import { PROGRAM } from '../processes.ts'

const CLI_MS_MAX = 60_000

export interface CliOptions {
  /** The `dledger` executable of the build whose CLI runs. Default: this build's. */
  readonly program?: string
  /** Default: the user of the environment. */
  readonly user?: Credentials | undefined
}

export interface CliResult {
  /** The exit code, or -1 if the CLI was killed or did not start. */
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** The `dledger-cli` executable beside a `dledger` executable. */
export function cliProgram(program = PROGRAM): string {
  return join(dirname(program), 'dledger-cli.cjs')
}

/** Resolves whatever the exit code is. */
export function tryCli(args: readonly string[], { program, user }: CliOptions = {}): Promise<CliResult> {
  const credentials = user && { DLEDGER_ACCESS_KEY: user.accessKey, DLEDGER_SECRET_KEY: user.secretKey }
  const options = { timeout: CLI_MS_MAX, env: { ...process.env, ...credentials } }
  return new Promise((resolve) => {
    execFile(process.execPath, [cliProgram(program), ...args], options, (error, stdout, stderr) => {
      const code = error === null ? 0 : error.code
      resolve({ code: typeof code === 'number' ? code : -1, stdout, stderr })
    })
  })
}

/** Returns the standard output. Rejects unless the exit code is 0. */
export async function runCli(args: readonly string[], options?: CliOptions): Promise<string> {
  const { code, stdout, stderr } = await tryCli(args, options)
  if (code === 0) return stdout
  throw new Error(`dledger-cli ${args.join(' ')}: ${`${stdout}${stderr}` || `exit code ${code}`}`)
}
