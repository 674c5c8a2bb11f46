/** Three members that run the files of `dledger init`. The process must have its own network and mount namespaces. */
import { type ChildProcess, execFile } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { parse, parseDocument } from 'yaml'
import { PROGRAM, projectFolder, sendSignal, startLogged } from '../../../../harness/processes.ts'

export const HOSTS = ['vm1', 'vm2', 'vm3']
export const ADDRESSES = ['10.53.0.11', '10.53.0.12', '10.53.0.13']
export const CLIENT_NAME = 'mq.test'

export class Site {
  readonly #folder: string
  readonly #members = new Map<string, ChildProcess>()

  constructor(folder: string) {
    this.#folder = folder
  }

  get credentials(): object {
    const { accessKey, secretKey } = parse(readFileSync(this.path('admin.yaml'), 'utf8'))
    return { accessKey, secretKey }
  }

  path(...names: string[]): string {
    return join(this.#folder, 'conf', ...names)
  }

  /** Returns the README that `init` writes. */
  async init(out: string, flags: readonly string[]): Promise<string> {
    await run(process.execPath, PROGRAM, 'init', '--out', join(this.#folder, out), ...flags)
    return readFileSync(join(this.#folder, out, 'README'), 'utf8')
  }

  /** Starts the members of the output directory `conf`. Only their paths change, and `tls.mode` if it is given. */
  async open(tlsMode: string | undefined): Promise<void> {
    await run('ip', 'link', 'set', 'lo', 'up')
    // Rust derives message ids from a MAC address, and panics on a host that has only loopback.
    await run('ip', 'link', 'add', 'type', 'veth')
    for (const address of ADDRESSES) await run('ip', 'address', 'add', `${address}/32`, 'dev', 'lo')
    // Python's resolver, c-ares, finds only one address of a name whose addresses already appear in earlier lines.
    const names = [
      ...ADDRESSES.map((address) => `${address} ${CLIENT_NAME}\n`),
      ...ADDRESSES.map((address, at) => `${address} ${HOSTS[at]}\n`),
    ]
    writeFileSync(join(this.#folder, 'etc-hosts'), `127.0.0.1 localhost ${hostname()}\n${names.join('')}`)
    await run('mount', '--bind', join(this.#folder, 'etc-hosts'), '/etc/hosts')
    const found = async (host: string): Promise<void> => {
      const file = this.path(host, 'member.yaml')
      const text = readFileSync(file, 'utf8').replaceAll('/etc/dledger/secrets', this.path(host))
      const config = parseDocument(text)
      config.set('data', this.path(host, 'data'))
      if (tlsMode !== undefined) config.setIn(['tls', 'mode'], tlsMode)
      writeFileSync(file, config.toString())
      const namesrv = this.path(host, 'namesrv.yaml')
      writeFileSync(
        namesrv,
        readFileSync(namesrv, 'utf8').replaceAll('/etc/dledger/secrets', this.path(host)),
      )
      startLogged([PROGRAM, 'namesrv', '-c', namesrv], join(this.#folder, `${host}-namesrv.log`))
      await cli('member', 'init', '-c', file, '--cluster-id', 'deployed')
      this.start(host)
    }
    await Promise.all(HOSTS.map(found))
    await this.healthy()
  }

  start(host: string): void {
    const args = [PROGRAM, 'broker', '-c', this.path(host, 'member.yaml')]
    this.#members.set(host, startLogged(args, join(this.#folder, `${host}.log`)))
  }

  kill(host: string): Promise<void> {
    return sendSignal(this.#members.get(host) ?? null, 'SIGKILL')
  }

  healthy(): Promise<string> {
    return this.administer('status', '--wait', 'healthy', '--timeout', '2m')
  }

  administer(...args: string[]): Promise<string> {
    return cli(...args, '--profile', this.path('admin.yaml'))
  }

  async close(): Promise<void> {
    for (const host of HOSTS) {
      await this.kill(host)
      rmSync(this.path(host, 'data'), { recursive: true, force: true })
    }
  }
}

function cli(...args: string[]): Promise<string> {
  return run(process.execPath, join(projectFolder(), 'bin', 'dledger-cli.cjs'), ...args)
}

async function run(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout
}
