/**
 * Three servers and a workstation with the package installed. Each is a network, mount and UTS namespace with its own
 * /etc, /var/lib and /usr/local/sbin, so nothing on the real machine changes. The scripts in this directory stand in
 * for ssh, scp, sudo and systemctl. Needs root.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { keepLogs } from '../../../../harness/kept-logs.ts'
import { makeNamespaces, removeNamespaces } from '../../../../jepsen-like/cluster/namespaces.ts'
import { type InstalledPackage, publicDirectory } from '../package/installed-package.ts'

export const WORKSTATION = 'workstation'

const PATH = '/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin'
const STAND_INS = ['ssh', 'scp', 'sudo', 'systemctl']
const LOG_TAIL_LINES = 25
/** Publishes the pid only after every mount, so that no command can run against the real /etc. */
const BOOT = `set -e
  mount --bind "$MACHINES/programs" /usr/local/sbin
  mount --bind "$MACHINES/$1/var-lib" /var/lib
  mount --bind "$MACHINES/$1/etc" /etc
  hostname "$1"
  echo $$ >"$MACHINES/$1/pid"
  echo booted
  exec cat`

/** A shell script on a machine. */
export interface Job {
  readonly process: ChildProcess
  /** Standard output and standard error so far. */
  output(): string
  /** Resolves with standard output, or rejects with all output unless the exit code is 0. */
  readonly done: Promise<string>
}

export class Machines {
  readonly #root = publicDirectory()
  readonly #env = { PATH, MACHINES: this.#root, NO_COLOR: '1' }
  readonly #jobs: Job[] = []

  /** The machines and all their processes end with the current test. If it failed, their logs are printed. */
  constructor() {
    onTestFinished(({ task }) => {
      if (task.result?.state === 'fail') console.error(this.#logs())
      removeNamespaces(process.pid)
      for (const machine of readdirSync(this.#root)) keepLogs(join(this.#root, machine))
      rmSync(this.#root, { recursive: true, force: true })
    })
  }

  /** Boots three servers and the workstation. `domain` gives each name an alias. */
  async boot(installed: InstalledPackage, servers: readonly string[], domain?: string): Promise<void> {
    const programs = join(this.#root, 'programs')
    mkdirSync(programs)
    for (const name of readdirSync(installed.bin))
      symlinkSync(join(installed.bin, name), join(programs, name))
    for (const name of STAND_INS) copyFileSync(join(import.meta.dirname, name), join(programs, name))
    const { members, clientHost, clientPrefix } = makeNamespaces(servers.length)
    const places = [...members, { host: clientHost, prefix: clientPrefix }]
    const names = [...servers, WORKSTATION]
    for (const [at, name] of names.entries()) {
      // Debian maps a machine's own name to 127.0.1.1.
      const hosts = names.map((other, n) => {
        const alias = domain === undefined ? '' : `${other}.${domain} `
        return `${other === name ? '127.0.1.1' : places[n]?.host} ${alias}${other}\n`
      })
      this.#createFiles(name, hosts.join(''))
      const [program = '', ...prefix] = places[at]?.prefix ?? []
      const unshare = ['unshare', '--mount', '--propagation', 'private', '--uts']
      const job = jobOf(
        spawn(program, [...prefix, ...unshare, 'sh', '-c', BOOT, 'sh', name], { env: this.#env }),
      )
      await Promise.race([job.done, new Promise((resolve) => job.process.stdout?.once('data', resolve))])
    }
  }

  /** The path from outside of a file of the machine: `etc/...`, `var-lib/...` or a unit's `.log`, `.pid` and `.status`. */
  path(machine: string, file: string): string {
    return join(this.#root, machine, file)
  }

  /** Starts a script, which ends at the first command that fails. */
  start(machine: string, script: string): Job {
    const ssh = join(this.#root, 'programs', 'ssh')
    const child = spawn(ssh, [machine, `set -e\n${script}`], {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const job = jobOf(child, `${machine}: ${script}`)
    this.#jobs.push(job)
    return job
  }

  /** Runs a script to its end, as `Job.done` describes. */
  run(machine: string, script: string): Promise<string> {
    return this.start(machine, script).done
  }

  /** The last lines of each unit's log and of each job that has not succeeded. */
  #logs(): string {
    const files = readdirSync(this.#root).flatMap((machine) =>
      readdirSync(join(this.#root, machine)).map((file) => this.path(machine, file)),
    )
    const tail = (text: string): string => text.split('\n').slice(-LOG_TAIL_LINES).join('\n')
    return [
      ...files
        .filter((file) => file.endsWith('.log'))
        .map((file) => `${file}\n${tail(readFileSync(file, 'utf8'))}`),
      ...this.#jobs.filter((job) => job.process.exitCode !== 0).map((job) => tail(job.output())),
    ].join('\n')
  }

  #createFiles(name: string, hosts: string): void {
    for (const directory of ['etc', 'var-lib']) mkdirSync(this.path(name, directory), { recursive: true })
    mkdirSync(this.path(name, 'login'), { mode: 0o700 })
    const files = {
      hosts: `127.0.0.1 localhost\n${hosts}`,
      'nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files\n',
      passwd: 'root:x:0:0::/:/bin/sh\n',
      group: 'root:x:0:\n',
      'login.defs': '',
    }
    for (const [file, text] of Object.entries(files)) writeFileSync(this.path(name, `etc/${file}`), text)
    if (existsSync('/etc/protocols')) copyFileSync('/etc/protocols', this.path(name, 'etc/protocols'))
  }
}

export function jobOf(child: ChildProcess, title: string = 'boot'): Job {
  let [stdout, output] = ['', '']
  child.stdout?.on('data', (chunk: Buffer) => {
    stdout += chunk.toString()
    output += chunk.toString()
  })
  child.stderr?.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const done = new Promise<string>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code, signal) =>
      code === 0 ? resolve(stdout) : reject(new Error(`${title}\nended with ${code ?? signal}:\n${output}`)),
    )
  })
  // A job that nobody waits for is killed when the machines are removed.
  done.catch(() => {})
  return { process: child, output: () => output, done }
}
