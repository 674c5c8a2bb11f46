/** The helper programs of the benchmarks, such as load generators. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { track } from '../harness/processes.ts'

/** The compiled file of another program in this directory. */
export function benchProgram(name: string): string {
  return fileURLToPath(new URL(`./${name}.js`, import.meta.url))
}

/** Starts a Node program and calls `onLine` for each line that it prints. */
export function startRead(
  args: readonly string[],
  onLine: (line: string) => void,
  env = process.env,
): ChildProcess {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'], env })
  createInterface(child.stdout).on('line', onLine)
  return track(child)
}
