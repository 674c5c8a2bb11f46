/** What an operator does on the lab's workstation, with a directory of `init` as the profile. */
import { expect, vi } from 'vitest'
import { type Document, parseDocument } from 'yaml'
import type { Lab } from './lab.ts'

const BATCH_COUNT = 20

export class Workstation {
  readonly #lab: Lab
  readonly #directory: string

  constructor(lab: Lab, directory: string) {
    this.#lab = lab
    this.#directory = directory
  }

  run(script: string): Promise<string> {
    return this.#lab.run('workstation', `export DLEDGER_PROFILE=$PWD/${this.#directory}\n${script}`)
  }

  /** Resolves with all output of a command that must fail. */
  refusal(command: string): Promise<string> {
    return this.run(`if ${command} >refusal 2>&1; then cat refusal; exit 1; fi; cat refusal`)
  }

  deploy(flags = ''): Promise<string> {
    return this.run(`dledger deploy ${this.#directory} --yes ${flags} 2>&1`)
  }

  async edit(change: (file: Document) => void): Promise<void> {
    const path = `${this.#directory}/deployment.yaml`
    const file = parseDocument(await this.run(`cat ${path}`))
    change(file)
    await this.run(`cat >${path} <<'END'\n${file.toString()}END`)
  }

  /** Kills `command` as soon as it prints `text`. */
  async interrupt(command: string, text: string): Promise<void> {
    const job = this.#lab.start('workstation', `echo $$ >command.pid; exec ${command}`)
    await Promise.race([
      job.done,
      vi.waitFor(() => expect(job.output()).toContain(text), { timeout: 300_000, interval: 10 }),
    ])
    await this.run('kill -KILL $(cat command.pid)')
    await expect(job.done).rejects.toThrow(text)
  }

  /** Runs `script` while `cli` sends and consumes. No message may be lost or reordered. */
  async runUnderTraffic(script: string, cli = 'dledger-cli'): Promise<void> {
    const verify = `echo $$ >verify.pid; exec ${cli} verify --duration 1h --rate 5 --json --profile ${this.#directory}`
    const traffic = this.#lab.start('workstation', verify)
    await Promise.race([
      traffic.done,
      vi.waitFor(() => expect(traffic.output()).toContain('acknowledged'), {
        timeout: 300_000,
        interval: 200,
      }),
    ])
    await this.run(`trap 'kill -INT $(cat verify.pid)' EXIT\n${script}`)
    expect(JSON.parse(await traffic.done)).toMatchObject({ verdict: 'pass', lost: 0, reordered: 0 })
  }

  /** Sends a batch of numbered messages to the topic `name`, which it creates. */
  async send(name: string): Promise<void> {
    await this.run(`seq -f ${name}-%g ${BATCH_COUNT} | dledger-cli produce ${name} --lines --create`)
  }

  /** The cluster serves every message of `send(name)`. */
  async expectServed(name: string): Promise<void> {
    const read = await this.run(`dledger-cli topic tail ${name} --from 0 -n ${BATCH_COUNT} --timeout 2m`)
    const sent = Array.from({ length: BATCH_COUNT }, (_, at) => `${name}-${at + 1}`)
    expect(read.match(new RegExp(`${name}-\\d+`, 'g'))?.sort()).toEqual(sent.sort())
  }

  /** The running servers' processes, and when each installed file last changed. A unit that keeps failing has no lasting process. */
  footprint(hosts: readonly string[]): Promise<string[]> {
    // A host that has just booted answers ssh before systemd has started its servers.
    const script = `timeout 60 sh -c "while systemctl list-jobs --no-legend dledger-namesrv.service | grep -q namesrv; do sleep 0.2; done"
systemctl list-units --state running --plain --no-legend 'dledger-broker*' dledger-namesrv.service |
  cut -d' ' -f1 | xargs -r systemctl show --property MainPID | sort
find /etc/dledger /etc/systemd/system /usr/local/bin -printf '%p %C@\\n' 2>&1 || true`
    return Promise.all(hosts.map((host) => this.#lab.asRoot(host, script)))
  }

  /** As `refusal`, and the command must leave the servers and files of `hosts` as they are. */
  async harmlessRefusal(command: string, hosts: readonly string[]): Promise<string> {
    const before = await this.footprint(hosts)
    const output = await this.refusal(command)
    expect(await this.footprint(hosts), output).toEqual(before)
    return output
  }

  /** The hosts match the file, and the cluster is healthy. */
  async expectSettled(): Promise<void> {
    const result = await this.run(`dledger deploy ${this.#directory} --yes --json`)
    expect(JSON.parse(result)).toMatchObject({ steps: [] })
  }
}
