/** Child processes of tests, benchmarks and chaos runs. Those that are still running are killed when this process exits. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ALLOCATOR_ENVIRONMENT } from '../src/config/allocator.ts'

/** The `dledger` executable of this build. */
export const PROGRAM: string = programOf(projectFolder())

const running = new Set<ChildProcess>()

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})

/** For entry points. By default these signals end the process without running its exit handlers. */
export function exitOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))
}

/** The root directory of the project. */
export function projectFolder(): string {
  return dirname(import.meta.dirname)
}

/** The `dledger` executable of the build in `folder`. */
export function programOf(folder: string): string {
  return join(folder, 'bin', 'dledger.cjs')
}

/** Starts Node with its output appended to `logFile`. `prefix` precedes the command, as in `ip netns exec NAME`. */
export function startLogged(
  args: readonly string[],
  logFile: string,
  prefix: readonly string[] = [],
  node = process.execPath,
  variables: Readonly<Record<string, string>> = {},
): ChildProcess {
  const log = openSync(logFile, 'a')
  const [program = node, ...rest] = [...prefix, node, ...args]
  // This build runs as it is deployed. Another build may predate these settings.
  const env = { ...(args.includes(PROGRAM) ? ALLOCATOR_ENVIRONMENT : {}), ...process.env, ...variables }
  const child = spawn(program, rest, { stdio: ['ignore', log, log], cwd: projectFolder(), env })
  closeSync(log)
  return track(child)
}

/**
 * The environment in which a server at an IPv4 `endpoint` beyond loopback trusts its /24 network. Earlier releases refuse the key
 * in a file, but only warn of the variable.
 */
export function trustingOwnNetwork(endpoint: string): Record<string, string> {
  const network = /^(?!127\.|0\.)(\d+\.\d+\.\d+)\.\d+:/.exec(endpoint)?.[1]
  return network === undefined ? {} : { DLEDGER_TRUSTED_NETWORKS: `${network}.0/24` }
}

/** Has the child killed when this process exits. */
export function track(child: ChildProcess): ChildProcess {
  running.add(child)
  child.once('exit', () => running.delete(child))
  return child
}

export function isAlive(child: ChildProcess | null): child is ChildProcess {
  return child !== null && child.exitCode === null && child.signalCode === null
}

/** Sends a signal unless the child has exited. For SIGKILL and SIGTERM, resolves when it has exited. */
export async function sendSignal(child: ChildProcess | null, signal: NodeJS.Signals): Promise<void> {
  if (!isAlive(child)) return
  child.kill(signal)
  if (signal === 'SIGKILL' || signal === 'SIGTERM')
    await new Promise((resolve) => child.once('exit', resolve))
}

/** Kills the child as `kill -9` does, and waits until it has exited. */
export function killHard(child: ChildProcess): Promise<void> {
  return sendSignal(child, 'SIGKILL')
}

/** The last lines of a log file. Empty if there is no such file. */
export function tailOf(logFile: string, lines: number): string {
  if (!existsSync(logFile)) return ''
  return readFileSync(logFile, 'utf8').trimEnd().split('\n').slice(-lines).join('\n')
}
