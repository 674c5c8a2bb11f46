/** Two broker groups and three name servers from the files of `dledger init`, with other addresses, paths and log sizes. */
import { execFile } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { parse, parseDocument } from 'yaml'
import { Admin } from '../../../harness/clients/admin.ts'
import { cliProgram } from '../../../harness/clients/cli.ts'
import { setSecurity } from '../../../harness/clients/security.ts'
import { PROGRAM } from '../../../harness/processes.ts'
import type { Credentials } from '../../../src/client/index.ts'
import { MEMORY_LIMIT_BYTES, RETENTION_BYTES, SEGMENT_BYTES, UNLIMITED_GROUP } from './plan.ts'
import { type Run, WAIT_MS_MAX } from './run.ts'
import { Server } from './server.ts'

export const GROUPS = ['broker-0', 'broker-1'] as const
const HOSTS = ['vm1', 'vm2', 'vm3']
/** Above the default ports and below those of harness/ports.ts, which other tests may bind on all addresses. */
const PORT_FIRST = 11_600
/** Leaves room for the VIP channel of a classic port. */
const PORT_STRIDE = 4

export interface Member {
  readonly server: Server
  readonly group: string
  readonly id: number
  readonly data: string
  readonly admin: Admin
  readonly addresses: Readonly<Record<'client' | 'mqtt' | 'amqp' | 'metrics' | 'nameServer', string>>
}

export class Site {
  readonly members: Member[] = []
  readonly nameServers: Server[] = []
  readonly #run: Run
  /** On a loopback address of its own, no other test can take the port of a stopped server. */
  readonly #address = `127.${randomInt(100, 200)}.${randomInt(256)}.${randomInt(1, 255)}`

  constructor(run: Run) {
    this.#run = run
  }

  get servers(): Server[] {
    return [...this.members.map(({ server }) => server), ...this.nameServers]
  }

  /** The preferred leader of each group. */
  get lasting(): Member[] {
    return this.members.filter(({ server }) => server.isLasting)
  }

  path(...names: string[]): string {
    return join(this.#run.folder, 'conf', ...names)
  }

  read(...names: string[]): string {
    return readFileSync(this.path(...names), 'utf8')
  }

  credentials(user: string): Credentials {
    const { accessKey, secretKey } = parse(this.read(`${user}.yaml`)) as Credentials
    return { accessKey, secretKey }
  }

  async open(): Promise<void> {
    const flags = `--hosts ${HOSTS.join()} --groups ${GROUPS.length} --mqtt --amqp --tls-names ${this.#address}`
    await this.#execute(PROGRAM, ['init', ...flags.split(' '), '--cluster-id', 'soak', '--out', this.path()])
    this.#relocate()
    for (const [at, host] of HOSTS.entries()) {
      const unit = this.read(host, 'dledger-namesrv.service')
      this.nameServers.push(new Server(this.#run, `namesrv-${host}`, unit, at === 0))
    }
    const founding = HOSTS.flatMap((host) => GROUPS.map((group) => this.#found(host, group)))
    this.members.push(...(await Promise.all(founding)))
    for (const server of this.servers) server.start()
    await this.settled()
    const endpoints = this.lasting.map(({ addresses }) => addresses.client).join()
    await this.cli(`cluster join -e ${endpoints}`)
  }

  /** Runs `dledger-cli` as the super user. `words` are split at spaces, and `paths` are not. */
  cli(words: string, ...paths: string[]): Promise<string> {
    return this.#execute(cliProgram(), [...words.split(' '), ...paths], { DLEDGER_PROFILE: this.path() })
  }

  /** Waits until all members follow the preferred leader of their group, and have its digest. */
  async settled(): Promise<void> {
    for (const { group, id } of this.lasting) {
      const members = this.members.filter((member) => member.group === group)
      await this.#run.until(`all members of ${group} to follow member ${id}`, async () => {
        const states = await Promise.all(members.map(({ admin }) => admin.describeMember()))
        if (states.some((state) => state?.leaderId !== id)) return false
        // Under traffic the newest digests are of different entries, so the periodic ones are compared too.
        const samples = states.flatMap((state) => state?.digests ?? [])
        const odd = samples.find((a) => samples.some((b) => a.index === b.index && a.digest !== b.digest))
        if (odd !== undefined) throw new Error(`the digests of ${group} differ at entry ${odd.index}`)
        return samples.some(({ index }) =>
          states.every((state) => state?.digests.some((sample) => sample.index === index)),
        )
      })
    }
  }

  async close(): Promise<void> {
    for (const { admin } of this.members) admin.close()
    await Promise.all(this.servers.map((server) => server.kill()))
    rmSync(this.#run.folder, { recursive: true, force: true, maxRetries: 3 })
  }

  #relocate(): void {
    const ports = new Map<string, number>()
    for (const name of readdirSync(this.path(), { recursive: true, encoding: 'utf8' })) {
      if (!/\.(?:yaml|service)$/.test(name)) continue
      const text = this.read(name)
        .replaceAll(/(?<=[\s=])\/(?:etc\/dledger(?:\/secrets)?|var\/lib)\b/g, this.path(dirname(name)))
        .replaceAll(/\bvm\d:\d+/g, (address) => {
          if (!ports.has(address)) ports.set(address, PORT_FIRST + PORT_STRIDE * ports.size)
          return `${this.#address}:${ports.get(address)}`
        })
      writeFileSync(this.path(name), text)
    }
  }

  async #found(host: string, group: string): Promise<Member> {
    const file = this.path(host, `member-${group}.yaml`)
    const config = parseDocument(readFileSync(file, 'utf8'))
    config.setIn(['log', 'segmentBytes'], SEGMENT_BYTES)
    config.setIn(['retention', 'bytes'], RETENTION_BYTES)
    writeFileSync(file, config.toString())
    await this.cli(`member init --cluster-id soak-${group} -c`, file)
    const at = HOSTS.indexOf(host)
    const value = (...path: (string | number)[]): string => String(config.getIn(path))
    const addresses = {
      client: value('members', at, 'client'),
      mqtt: value('mqtt', 'listen'),
      amqp: value('amqp', 'listen'),
      metrics: value('listen', 'metrics'),
      nameServer: value('nameServers', at),
    }
    setSecurity(addresses.client, {
      credentials: this.credentials('admin'),
      tls: { caPath: this.path('ca.crt') },
    })
    const unit = this.read(host, 'dledger-broker@.service').replaceAll('%i', group)
    const limitBytes = group === UNLIMITED_GROUP ? 0 : MEMORY_LIMIT_BYTES
    // `init` makes the nth host the preferred leader of the nth group.
    const server = new Server(this.#run, `${group}-${host}`, unit, GROUPS[at] === group, limitBytes)
    return { server, group, id: at + 1, data: value('data'), admin: new Admin(addresses.client), addresses }
  }

  async #execute(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    this.#run.note(`${basename(program, '.cjs')} ${args.join(' ')}`)
    const options = { env, signal: this.#run.signal, timeout: 2 * WAIT_MS_MAX }
    try {
      return (await promisify(execFile)(process.execPath, [program, ...args], options)).stdout
    } catch (error) {
      throw new Error(`${String(error)}${(error as { stdout?: string }).stdout ?? ''}`, { cause: error })
    }
  }
}
