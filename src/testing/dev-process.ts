/** The `dledger dev --ephemeral --json` process of a test broker. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { type ClusterState, type ControlRequest, type ReadyLine, sendControl } from '../ops/dev/control.ts'
import type { BrokerOptions } from './api.ts'

const ENTRY_PATH = fileURLToPath(new URL('../../dist/testing/dev-entry.cjs', import.meta.url))
const STOP_MS_MAX = 10_000
const STDERR_CHARACTERS_MAX = 16_384

export type DevSettings = Omit<BrokerOptions, 'signal'>

export interface Started extends ReadyLine {
  readonly warnings: readonly string[]
}

export class DevProcess {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #firstLine: Promise<string | undefined>
  readonly #closed: Promise<void>
  #directory = ''
  #stderr = ''
  #exit: string | undefined

  constructor({ nodes = 1, topics = [], set = {}, host, credentials }: DevSettings) {
    const flags = [
      `--nodes=${nodes}`,
      ...topics.map((topic) => `--topic=${topic}`),
      ...Object.entries(set).map(([key, value]) => `--set=${key}=${value}`),
      ...(host === undefined ? [] : [`--host=${host}`]),
      ...(credentials === undefined ? [] : ['--auth']),
    ]
    const user = { DLEDGER_ACCESS_KEY: credentials?.accessKey, DLEDGER_SECRET_KEY: credentials?.secretKey }
    const child = spawn(process.execPath, [ENTRY_PATH, 'dev', '--ephemeral', '--json', ...flags], {
      env: { ...process.env, ...user },
      // In a process group of its own, the supervisor survives a SIGKILL of the test's group, and cleans up.
      detached: true,
      windowsHide: true,
    })
    this.#child = child
    child.on('error', (error) => (this.#stderr += error.message))
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_CHARACTERS_MAX)
    })
    child.on('exit', () => this.#killGroup())
    this.#closed = new Promise((resolve) => {
      child.on('close', (code, signal) => {
        this.#exit = signal ?? `exit code ${code}`
        resolve()
      })
    })
    this.#firstLine = new Promise((resolve) => {
      createInterface(child.stdout).once('line', resolve)
      child.on('close', () => resolve(undefined))
    })
  }

  async ready(): Promise<Started> {
    const line = await this.#firstLine
    if (line === undefined) throw this.#failure('did not start')
    const ready = JSON.parse(line) as ReadyLine
    this.#directory = ready.directory
    return { ...ready, warnings: this.#stderr.match(/(?<=^warning: ).*/gim) ?? [] }
  }

  async control(request: ControlRequest): Promise<ClusterState> {
    if (this.#exit !== undefined) throw this.#failure('has ended')
    return sendControl(this.#directory, request)
  }

  async stop(): Promise<void> {
    this.#child.stdin.destroy()
    const overdue = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX)
    await this.#closed
    clearTimeout(overdue)
    // A supervisor that was killed has not deleted its directory.
    if (this.#directory !== '') await rm(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }

  /** A paused member cannot notice that its supervisor has died. */
  #killGroup(): void {
    try {
      if (this.#child.pid !== undefined) process.kill(-this.#child.pid, 'SIGKILL')
    } catch {
      // After an orderly stop the group is empty.
    }
  }

  #failure(what: string): Error {
    return new Error(`the broker ${what} (${this.#exit})\n${this.#stderr}`.trim())
  }
}
