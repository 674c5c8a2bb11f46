/** The programs beside the members: `dledger-cli` once, a name server for a while, a member that must not start. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { closeSync, openSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { parse, stringify } from 'yaml'
import type { Member } from './group.ts'

const BIN = join(import.meta.dirname, '..', '..', 'bin')
const CLI_MS_MAX = 20_000
const END_MS_MAX = 20_000
const servers = new Set<ChildProcess>()

process.on('exit', () => {
  for (const server of servers) server.kill('SIGKILL')
})

/** How a program ended. */
export interface Ended {
  readonly code: number
  readonly text: string
}

/** Runs `dledger-cli` to its end. */
export function cli(...args: readonly string[]): Promise<Ended> {
  const file = join(BIN, 'dledger-cli.cjs')
  return new Promise((resolve) => {
    execFile(process.execPath, [file, ...args], { timeout: CLI_MS_MAX }, (error, out, notes) => {
      const code = error === null ? 0 : Number(error.code ?? -1)
      resolve({ code, text: `${out}${notes}` })
    })
  })
}

/** Runs `dledger-cli` until `isEnough` of what it said, and ends it as a person does, with Ctrl-C. */
export function cliUntil(isEnough: (text: string) => boolean, ...args: readonly string[]): Promise<Ended> {
  const child = spawn(process.execPath, [join(BIN, 'dledger-cli.cjs'), ...args])
  let text = ''
  const heard = (chunk: Buffer): void => {
    text += chunk.toString()
    if (isEnough(text)) child.kill('SIGINT')
  }
  child.stdout.on('data', heard)
  child.stderr.on('data', heard)
  const timer = setTimeout(() => child.kill('SIGKILL'), CLI_MS_MAX)
  return new Promise((resolve) => {
    child.once('close', (code, signal) => {
      clearTimeout(timer)
      resolve({ code: code ?? (signal === 'SIGINT' ? 0 : -1), text })
    })
  })
}

/** Starts a member that cannot start, and returns its exit code and what it said to people. */
export async function startInVain(member: Member): Promise<Ended> {
  const before = sizeOf(member.logFile)
  member.start()
  const child = member.process
  if (child === null) throw new Error('the member was not started')
  const code = await new Promise<number>((resolve, reject) => {
    const timer = setTimeout(() => {
      child.kill('SIGKILL')
      reject(new Error(`member ${member.id} did not end:\n${member.log()}`))
    }, END_MS_MAX)
    child.once('exit', (exitCode, signal) => {
      clearTimeout(timer)
      resolve(exitCode ?? (signal === null ? -1 : -2))
    })
  })
  const lines = readFileSync(member.logFile).subarray(before).toString().split('\n')
  return { code, text: lines.filter((line) => line !== '' && !line.startsWith('{')).join('\n') }
}

/** Changes a member's configuration file; a key that is `undefined` is removed. */
export function editConfig(member: Member, change: Readonly<Record<string, unknown>>): void {
  const config = parse(readFileSync(member.configFile, 'utf8')) as Record<string, unknown>
  writeFileSync(member.configFile, stringify({ ...config, ...change }))
}

/** A name server on a port of its own. */
export class NameServerProcess {
  readonly address: string
  readonly #folder: string
  #process: ChildProcess | null = null

  constructor(address: string, folder: string) {
    this.address = address
    this.#folder = folder
  }

  start(): void {
    const name = this.#name
    writeFileSync(`${name}.yaml`, stringify({ listen: this.address }))
    const log = openSync(`${name}.log`, 'a')
    const args = [join(BIN, 'dledger.cjs'), 'namesrv', '-c', `${name}.yaml`]
    const child = spawn(process.execPath, args, { stdio: ['ignore', log, log] })
    closeSync(log)
    servers.add(child)
    child.once('exit', () => servers.delete(child))
    this.#process = child
  }

  get #name(): string {
    return join(this.#folder, `namesrv-${this.address.replace(':', '-')}`)
  }

  /** Replaces the other keys of its configuration, and resolves when it has applied them. */
  async reload(keys: Readonly<Record<string, unknown>>): Promise<void> {
    const log = (): string => readFileSync(`${this.#name}.log`, 'utf8')
    await vi.waitFor(() => expect(log()).toContain('name server ready'), END_MS_MAX)
    const before = log().length
    writeFileSync(`${this.#name}.yaml`, stringify({ listen: this.address, ...keys }))
    this.#process?.kill('SIGHUP')
    await vi.waitFor(() => expect(log().slice(before)).toContain('configuration reloaded'), END_MS_MAX)
  }

  async kill(): Promise<void> {
    const child = this.#process
    if (child === null || !servers.has(child)) return
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()))
    child.kill('SIGKILL')
    await gone
  }
}

function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0
}
