/** The helper programs of the benchmarks, such as load generators. */
import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { projectFolder, track } from '../../harness/processes.ts'

/** The file of a program, by its path below `bench` without the extension. */
export function benchProgram(name: string): string {
  return join(projectFolder(), 'bench', `${name}.ts`)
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
