/** Three members that run the files of `init --no-name-servers` on loopback addresses. */
import { type ChildProcess, execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { parse, parseDocument } from 'yaml'
import { freePort, serverPort } from '../../../../harness/ports.ts'
import { PROGRAM, projectFolder, sendSignal, startLogged } from '../../../../harness/processes.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'

export const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'] as const
/** The hosts as `init` gets them, because it is meant for separate machines. */
const NAMES = ['vm1', 'vm2', 'vm3']
const CLI = join(projectFolder(), 'bin', 'dledger-cli.cjs')

export class ClosedSite {
  readonly folder = mkdtempSync(join(tmpdir(), 'dledger-closed-'))
  readonly members = new Map<string, ChildProcess>()
  readonly ports = { client: 0, peer: 0, metrics: 0, remoting: 0, mqtt: 0, amqp: 0 }

  get administrator(): Credentials {
    const { accessKey, secretKey } = parse(this.read('admin.yaml'))
    return { accessKey, secretKey }
  }

  path(...names: string[]): string {
    return join(this.folder, 'conf', ...names)
  }

  read(...names: string[]): string {
    return readFileSync(this.path(...names), 'utf8')
  }

  /** Only the paths and host names in the files change, and `tls.mode` if it is given. */
  async open(tlsMode?: string): Promise<void> {
    const { ports } = this
    for (const key of ['client', 'peer', 'metrics', 'mqtt', 'amqp'] as const) ports[key] = await freePort()
    ports.remoting = await serverPort()
    const flags = Object.entries(ports).map(
      ([key, port]) => `--${key === 'client' ? '' : `${key}-`}port=${port}`,
    )
    const closed = ['--no-name-servers', '--tls-names', HOSTS.join()]
    await run(PROGRAM, 'init', '--hosts', NAMES.join(), '--out', this.path(), ...closed, ...flags)
    writeFileSync(this.path('admin.yaml'), onLoopback(this.read('admin.yaml')))
    for (const name of NAMES) renameSync(this.path(name), this.path(onLoopback(name)))
    const found = async (host: string): Promise<void> => {
      const file = this.path(host, 'member.yaml')
      const config = parseDocument(
        onLoopback(this.read(host, 'member.yaml')).replaceAll('/etc/dledger/secrets', this.path(host)),
      )
      config.set('data', this.path(host, 'data'))
      if (tlsMode !== undefined) config.setIn(['tls', 'mode'], tlsMode)
      writeFileSync(file, config.toString())
      await run(CLI, 'member', 'init', '-c', file, '--cluster-id', 'closed')
      this.start(host)
    }
    await Promise.all(HOSTS.map(found))
    await this.administer('status', '--wait', 'healthy', '--timeout', '2m')
  }

  start(host: string): void {
    const args = [PROGRAM, 'broker', '-c', this.path(host, 'member.yaml')]
    this.members.set(host, startLogged(args, this.path(host, 'member.log')))
  }

  kill(host: string): Promise<void> {
    return sendSignal(this.members.get(host) ?? null, 'SIGKILL')
  }

  administer(...args: string[]): Promise<string> {
    return run(CLI, ...args, '--profile', this.path('admin.yaml'))
  }

  async close(): Promise<void> {
    for (const host of HOSTS) await this.kill(host)
    rmSync(this.folder, { recursive: true, force: true })
  }
}

export function onLoopback(text: string): string {
  return text.replaceAll(/\bvm(\d)\b/g, '127.0.0.$1')
}

async function run(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, args)).stdout
}
