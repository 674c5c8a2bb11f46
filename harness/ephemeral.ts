/** `dledger dev --ephemeral --json` as a real process, for what `dledger/testing` hides: its pid, output and exit code. */
import { type ChildProcess, spawn } from 'node:child_process'
import type { ReadyLine } from '../src/ops/dev/control.ts'
import { PROGRAM, sendSignal, track } from './processes.ts'

export interface Ephemeral extends ReadyLine, AsyncDisposable {
  readonly child: ChildProcess
  readonly output: { readonly stdout: string; readonly stderr: string }
}

/** `prefix` precedes the command. Rejects with the exit code and the error output if the start fails. */
export function startEphemeral(
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
  prefix: readonly string[] = [],
): Promise<Ephemeral> {
  const [program = '', ...rest] = [
    ...prefix,
    process.execPath,
    PROGRAM,
    'dev',
    '--ephemeral',
    '--json',
    ...args,
  ]
  const child = track(spawn(program, rest, { env: { ...process.env, ...env } }))
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name]?.setEncoding('utf8').on('data', (text: string) => (output[name] += text))
  return new Promise((resolve, reject) => {
    child.once('close', (code) => reject(new Error(`exit code ${code}: ${output.stderr}`)))
    child.stdout?.once('data', (line: string) => {
      const ready = JSON.parse(line) as ReadyLine
      resolve({ ...ready, child, output, [Symbol.asyncDispose]: () => sendSignal(child, 'SIGTERM') })
    })
  })
}
