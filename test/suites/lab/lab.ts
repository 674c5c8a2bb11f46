/**
 * A workstation and its servers, each with systemd as PID 1, sshd, sudo and an ext4 data disk at /var/lib/dledger.
 * Needs root, cgroup v2 and debootstrap. DLEDGER_LAB_ROOT names a directory that keeps the Debian root between runs,
 * and is the prefix of those of other releases.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { vi } from 'vitest'
import { isAlive, tailOf } from '../../../harness/processes.ts'
import {
  CHECKOUT,
  type InstalledPackage,
  installPackage,
  publicDirectory,
} from '../integration/package/installed-package.ts'
import { type Job, jobOf } from '../integration/machines/machines.ts'

export const SERVERS = ['vm1', 'vm2', 'vm3'] as const

/** Read-only on every host: `Lab.share`, and the checkout. */
const SHARE_PATH = '/opt/share'
export const CHECKOUT_PATH = '/opt/checkout'

/** Debian 12 has systemd 252, and Debian 11 has 247. */
export type DebianRelease = 'bookworm' | 'bullseye'

const PACKAGES = 'systemd,systemd-sysv,dbus,openssh-server,sudo,iproute2,procps,libatomic1'
const PATH = '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const WAIT = { timeout: 180_000, interval: 500 }
const LOG_LINES = 30

const execute = promisify(execFile)

export class Lab {
  readonly #directory = publicDirectory()
  readonly #cgroup = join(cgroupRoot(), `lab-${basename(this.#directory)}`)
  readonly #servers: readonly string[]
  readonly #hosts: readonly string[]
  readonly #release: DebianRelease
  #process: ChildProcess | undefined

  /** A server's name has at most 12 characters, because it is part of the name of a network interface. */
  constructor(servers: readonly string[] = SERVERS, release: DebianRelease = 'bookworm') {
    this.#release = release
    this.#servers = servers
    this.#hosts = [...servers, 'workstation']
  }

  addressOf(host: string): string {
    return `198.18.1.${this.#hosts.indexOf(host) + 1}`
  }

  /** A directory whose files the hosts can read at `SHARE_PATH`. */
  get share(): string {
    return join(this.#directory, 'share')
  }

  /** Boots all hosts. The caller must call `close`, even if this rejects. */
  async open(): Promise<void> {
    const base = resolve(process.env['DLEDGER_LAB_ROOT'] || join(this.#directory, 'debian'))
    const root = this.#release === 'bookworm' ? base : `${base}-${this.#release}`
    if (!existsSync(root)) await createRoot(root, this.#release)
    mkdirSync(this.share)
    for (const host of this.#hosts) {
      // Debian maps a machine's own name to 127.0.1.1.
      const names = this.#hosts.map(
        (other) => `${other === host ? '127.0.1.1' : this.addressOf(other)} ${other}\n`,
      )
      mkdirSync(join(this.#directory, host))
      writeFileSync(join(this.#directory, host, 'hosts'), `127.0.0.1 localhost\n${names.join('')}`)
    }
    const args = ['run', this.#directory, this.#cgroup, root, CHECKOUT, ...this.#hosts]
    // Ctrl-C does not reach it, so it can clean up when the end of this process closes its input.
    const child = spawn(join(import.meta.dirname, 'lab.sh'), args, { detached: true, env: { PATH } })
    this.#process = child
    await Promise.race([jobOf(child).done, once(child.stdout, 'data')])
    await Promise.all(this.#hosts.map((host) => this.boot(host)))
  }

  /** The hosts have no registry, so they get a copy of an installation, with Node. The default is the built checkout. */
  async install(
    hosts: readonly string[] = this.#hosts,
    create: () => Promise<InstalledPackage> = installPackage,
  ): Promise<void> {
    const installed = await create()
    const archive = ['--owner=0', '--group=0', '-cf', join(this.share, 'dledger.tar'), 'bin', 'lib']
    await execute('tar', ['-C', join(installed.bin, '..'), ...archive]).finally(() => installed.remove())
    const script = `rm -rf /usr/local/lib/node_modules/dledger
tar -C /usr/local --no-overwrite-dir -xf ${SHARE_PATH}/dledger.tar`
    for (const host of hosts) await this.asRoot(host, script)
  }

  /** Kills every process of the lab and deletes its files. */
  async close(): Promise<void> {
    const child = this.#process
    child?.stdin?.end()
    if (child !== undefined && isAlive(child)) await once(child, 'exit')
    rmSync(this.#directory, { recursive: true, force: true })
  }

  /**
   * Starts a host that is off, and waits for its sshd. An `offline` host has no address until `connect`, and an `unmounted`
   * one lacks its data disk until its next boot.
   */
  async boot(host: string, state: 'online' | 'offline' | 'unmounted' = 'online'): Promise<void> {
    this.#process?.stdin?.write(`${host} ${this.addressOf(host)} ${state}\n`)
    await vi
      .waitFor(() => this.asRoot(host, 'systemctl is-active ssh'), WAIT)
      .catch((cause: unknown) => {
        const output = tailOf(join(this.#directory, host, 'console'), LOG_LINES)
        throw new Error(`${host} did not boot:\n${output}`, { cause })
      })
  }

  async connect(host: string): Promise<void> {
    await this.asRoot(host, `ip address add ${this.addressOf(host)}/24 dev eth0`)
  }

  /** Kills all processes of a host at once. The page cache survives, so unsynced writes are not lost. */
  async powerOff(host: string): Promise<void> {
    const cgroup = join(this.#cgroup, host)
    writeFileSync(join(cgroup, 'cgroup.kill'), '1')
    await vi.waitFor(() => execute('find', [cgroup, '-depth', '-type', 'd', '-delete']), WAIT)
  }

  /** Starts a script in the home directory of the user admin. It ends at the first command that fails. */
  start(host: string, script: string): Job {
    const user = ['setpriv', '--reuid=admin', '--regid=admin', '--init-groups', '--reset-env']
    return this.#enter(host, script, [...user, 'bash', '-ec', `cd; export NO_COLOR=1\n${script}`])
  }

  /** Runs a script as `start` does. Resolves with its standard output, or rejects with all output. */
  run(host: string, script: string): Promise<string> {
    return this.start(host, script).done
  }

  /** For what happens to a host rather than what its operator does. */
  asRoot(host: string, script: string): Promise<string> {
    return this.#enter(host, script, ['sh', '-ec', script]).done
  }

  /** The end of each server's journal for the dledger units. */
  async logs(): Promise<string> {
    const journal = `journalctl --unit 'dledger-*' --lines ${LOG_LINES} | cut -c 1-400`
    const results = await Promise.allSettled(this.#servers.map(async (host) => this.asRoot(host, journal)))
    return results.map((result) => (result.status === 'fulfilled' ? result.value : '')).join('\n')
  }

  /** Throws until systemd has created its scope, which it does after the host has its own root directory. */
  #enter(host: string, title: string, command: readonly string[]): Job {
    const pids = readFileSync(join(this.#cgroup, host, 'init.scope', 'cgroup.procs'), 'utf8').split('\n')
    const init = pids.find((pid) => /^NSpid:.*\t1$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8')))
    if (init === undefined) throw new Error(`${host} is not running`)
    const namespaces = ['--target', init, '--mount', '--net', '--pid', '--uts', '--ipc']
    const child = spawn('nsenter', [...namespaces, ...command], {
      env: { PATH },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    return jobOf(child, `${host}: ${title}`)
  }
}

function cgroupRoot(): string {
  const mounts = execFileSync('findmnt', ['--noheadings', '--types', 'cgroup2', '--output', 'TARGET'])
  return mounts.toString().split('\n')[0] ?? ''
}

/** `root` appears only when it is complete. The mounts of debootstrap end with their namespace. */
async function createRoot(root: string, release: DebianRelease): Promise<void> {
  const partial = `${root}.${process.pid}`
  try {
    await execute('unshare', [
      '--mount',
      'debootstrap',
      '--variant=minbase',
      `--include=${PACKAGES}`,
      release,
      partial,
    ])
    renameSync(partial, root)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
}
