/**
 * Hosts that can run container engines, in namespaces of their own. All see the checkout at /opt/checkout, and share
 * /share. Needs root, cgroup v1, and the files that `.ci/with-tools` fetches.
 */
import { spawn } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { CHECKOUT } from '../integration/package/installed-package.ts'
import { type Job, jobOf } from '../integration/machines/machines.ts'

export const WAIT = { timeout: 300_000, interval: 1_000 }

const SCRIPT = join(import.meta.dirname, 'hosts.sh')
const ENV = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }

export class Hosts {
  readonly #names: readonly string[]
  readonly #directory: string
  readonly #supervisor: Job

  /** The hosts are off at first. The caller must call `close`. */
  constructor(names: readonly string[]) {
    const { DLEDGER_CONTAINER_ROOTS: roots, DLEDGER_CONTAINER_TOOLS: tools } = process.env
    if (roots === undefined || tools === undefined)
      throw new Error('run these tests through ".ci/with-tools compose" or ".ci/with-tools kubelet"')
    if (!existsSync('/sys/fs/cgroup/memory/tasks'))
      throw new Error('these tests need a machine with cgroup v1')
    this.#names = names
    this.#directory = mkdtempSync(join(tmpdir(), 'dledger-hosts-'))
    mkdirSync(join(this.#directory, 'share'))
    // Ctrl-C does not reach the script, so it can clean up when the end of this process closes its input.
    const args = ['run', this.#directory, roots, tools, CHECKOUT]
    this.#supervisor = jobOf(spawn(SCRIPT, args, { detached: true, env: ENV }))
  }

  addressOf(host: string): string {
    return `198.18.2.${this.#names.indexOf(host) + 1}`
  }

  async boot(host: string): Promise<void> {
    this.#supervisor.process.stdin?.write(`${host} ${this.addressOf(host)}\n`)
    await vi
      .waitFor(() => this.run(host, 'true'), { timeout: 60_000, interval: 200 })
      .catch((cause: unknown) => {
        throw new Error(`${host} did not boot:\n${this.#supervisor.output()}`, { cause })
      })
  }

  /** The link ends first, so that no peer sees a connection close. The page cache survives, with unsynced writes. */
  async powerOff(host: string): Promise<void> {
    await this.run(host, 'ip link delete eth0')
    const file = join(this.#directory, host, 'pid')
    const pid = Number.parseInt(readFileSync(file, 'utf8'), 10)
    rmSync(file)
    process.kill(pid, 'SIGKILL')
    await vi.waitFor(() => expect(existsSync(`/proc/${pid}`)).toBe(false), WAIT)
  }

  /** Starts a Bash script in /root. The script ends at the first command that fails. */
  start(host: string, script: string): Job {
    const args = ['enter', this.#directory, host, script]
    return jobOf(spawn(SCRIPT, args, { env: ENV, stdio: ['ignore', 'pipe', 'pipe'] }), `${host}: ${script}`)
  }

  /** Resolves with the script's trimmed standard output, or rejects with all output. */
  async run(host: string, script: string): Promise<string> {
    return (await this.start(host, script).done).trim()
  }

  /** Repeats a script until it succeeds. */
  until(host: string, script: string): Promise<string> {
    return vi.waitFor(() => this.run(host, script), WAIT)
  }

  /** Starts a server that logs to /var/log. */
  serve(host: string, command: string): void {
    this.start(host, `exec ${command} >>/var/log/${command.split(' ')[0]}.log 2>&1`)
  }

  /** Writes a file in /share, an object as JSON, and returns its path on the hosts. */
  share(name: string, content: string | object): string {
    const text = typeof content === 'string' ? content : JSON.stringify(content)
    writeFileSync(join(this.#directory, 'share', name), text, { mode: 0o600 })
    return `/share/${name}`
  }

  /** Copies each host's /var/log to KEPT_LOGS, kills every process, and deletes all files. */
  async close(): Promise<void> {
    const kept = process.env['KEPT_LOGS']
    try {
      for (const host of this.#names) {
        const logs = join(this.#directory, host, 'var-log')
        if (kept !== undefined && existsSync(logs)) cpSync(logs, join(kept, host), { recursive: true })
      }
    } finally {
      this.#supervisor.process.stdin?.end()
      await this.#supervisor.done
    }
  }
}
