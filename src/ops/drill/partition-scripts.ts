/** Runs the partition scripts for a drill, and heals the hosts if this process exits while a partition may be in force. */
import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { BrokerError } from '../../base/errors.ts'
import { PARTITION_SCRIPTS_PATH } from '../program-path.ts'
import type { Partition } from './drill-faults.ts'

const SCRIPT_MS_MAX = 60_000
const OUTPUT_LENGTH_MAX = 2_000

export class PartitionScripts {
  readonly #environment: NodeJS.ProcessEnv
  #mayBePartitioned = false

  /** `hosts` is the text of the scripts' file. Each host heals itself `healAfterSeconds` after its last fault. */
  constructor(hosts: string, healAfterSeconds: number) {
    const directory = mkdtempSync(join(tmpdir(), 'dledger-drill-'))
    const file = join(directory, 'nodes')
    writeFileSync(file, `${hosts}\n`)
    const env = { ...process.env, DLEDGER_NODES: file, DLEDGER_HEAL_AFTER: String(healAfterSeconds) }
    this.#environment = env
    process.once('exit', () => {
      if (this.#mayBePartitioned)
        spawnSync('sh', [pathOf('heal')], { env, stdio: 'ignore', timeout: SCRIPT_MS_MAX })
      rmSync(directory, { recursive: true, force: true })
    })
  }

  /** Rejects with `BrokerError`, possibly after it has changed some hosts. */
  async inject([name, ...args]: Partition['script']): Promise<void> {
    this.#mayBePartitioned = true
    await this.#run(name, args)
  }

  /** Rejects with `BrokerError` unless every host confirms. */
  async heal(): Promise<void> {
    await this.#run('heal', [])
    this.#mayBePartitioned = false
  }

  /** What the half-working links have dropped since the last heal. Rejects with `BrokerError` if a host lacks nftables. */
  async droppedPackets(): Promise<number> {
    return Number(await this.#run('status', ['--dropped']))
  }

  #run(name: string, args: readonly string[]): Promise<string> {
    // The script has its own process group, so Ctrl-C does not reach it, and a timeout ends its ssh clients too.
    const child = spawn('sh', [pathOf(name), ...args], {
      env: this.#environment,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    })
    let printed = ''
    child.stdout.setEncoding('utf8').on('data', (text: string) => (printed += text))
    let output = ''
    child.stderr
      .setEncoding('utf8')
      .on('data', (text: string) => (output = (output + text).slice(-OUTPUT_LENGTH_MAX)))
    const timer = setTimeout(() => {
      output += `\n${name} did not finish within ${SCRIPT_MS_MAX / 1_000} s`
      child.stdout.destroy()
      child.stderr.destroy()
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL')
    }, SCRIPT_MS_MAX)
    return new Promise((resolve, reject) => {
      child.once('error', (error) => (output += error.message))
      child.once('close', (code) => {
        clearTimeout(timer)
        if (code === 0) resolve(printed)
        else
          reject(
            new BrokerError(
              'ILLEGAL_OPERATION',
              output.trim().replaceAll(/\s*\n/g, '; ') || `${name} failed`,
            ),
          )
      })
    })
  }
}

function pathOf(script: string): string {
  return join(PARTITION_SCRIPTS_PATH, script)
}
