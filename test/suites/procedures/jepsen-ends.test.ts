/** A run with faults that is ended from outside: nothing of it may stay on the host. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'

const PROGRAM = join(import.meta.dirname, '..', '..', '..', 'scripts', 'jepsen.mjs')
const BEGIN_MS_MAX = 90_000
const GONE_MS_MAX = 60_000
const POLL_MS = 200
/** Where runs make what has the name of its maker. */
const PLACES = ['/run/netns', '/dev/shm', tmpdir(), '/sys/fs/cgroup', '/sys/fs/cgroup/blkio']

/** A run whose clients write. All its processes have its folder in their environment. */
class Run {
  readonly #folder = mkdtempSync(join(tmpdir(), 'dledger-ends-'))
  readonly #child: ChildProcess
  /** Whose names may be on what is made. */
  #makers: readonly string[] = []

  /** `before`: what runs the program, as a shell does. */
  constructor(more: readonly string[] = [], before: readonly string[] = []) {
    const args = ['--time', '120', '--nemesis', 'none', '--rate', '50', '--folder', this.#folder, ...more]
    const env = { ...process.env, npm_lifecycle_event: 'jepsen', ENDS_TEST: this.#folder }
    const [program = '', ...words] = [...before, process.execPath, PROGRAM, ...args]
    // A process group of its own, as a shell gives it.
    this.#child = spawn(program, words, { stdio: 'ignore', detached: true, env })
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  /** Resolves when its clients have begun. */
  async begun(): Promise<void> {
    const hasHistory = (): boolean =>
      readdirSync(this.#folder).some((name) => existsSync(join(this.#folder, name, 'history-queue.ndjson')))
    await until(hasHistory, BEGIN_MS_MAX)
    this.#makers = this.#processes()
    expect(this.left().length).toBeGreaterThan(3)
  }

  /** What is there of it: processes, and what has the name of its maker. */
  left(): string[] {
    const made = PLACES.filter((place) => existsSync(place)).flatMap((place) =>
      readdirSync(place)
        .filter((name) => this.#makers.some((pid) => name.startsWith(`dlj-${pid}-`)))
        .map((name) => join(place, name)),
    )
    const mounts = textOf('/proc/mounts').split('\n')
    return [...made, ...mounts.filter((line) => line.includes(this.#folder)), ...this.#processes()]
  }

  #processes(): readonly string[] {
    return readdirSync('/proc').filter((id) => textOf(`/proc/${id}/environ`).includes(this.#folder))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // When a test failed, some of its process group may still be there.
    if (this.left().length > 0) process.kill(-this.pid, 'SIGTERM')
    await until(() => this.left().length === 0, GONE_MS_MAX).catch(() => undefined)
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    // No process, or one that has ended meanwhile.
    return ''
  }
}

async function until(holds: () => boolean, msMax: number): Promise<void> {
  const end = performance.now() + msMax
  while (!holds()) {
    if (performance.now() > end) throw new Error(`it did not come in ${msMax} ms`)
    await sleep(POLL_MS)
  }
}

/** Runs its arguments as npm does, which passes a signal to this shell only. */
const SHELL = ['sh', '-c', '"$@" & wait', 'sh']

test.runIf(process.platform === 'linux').each([
  ['Ctrl-C', [], (pid: number): true => process.kill(-pid, 'SIGINT')],
  ['the death of its supervisor', [], (pid: number): true => process.kill(pid, 'SIGKILL')],
  ['the end of the npm that started it', SHELL, (pid: number): true => process.kill(pid, 'SIGTERM')],
] as const)('nothing of a run is left after %s', async (_, before, end) => {
  await using run = new Run([], before)
  await run.begun()
  end(run.pid)
  await until(() => run.left().length === 0, GONE_MS_MAX).catch(() => undefined)
  expect(run.left()).toEqual([])
})

test.runIf(process.platform === 'linux')('other hosts are healed when the supervisor dies', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-ends-hosts-'))
  const [nodesFile, done] = [join(folder, 'nodes'), join(folder, 'done')]
  const member = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  await once(member, 'listening')
  // A host on which a script is not run but written down.
  writeFileSync(nodesFile, `127.0.0.1:${(member.address() as AddressInfo).port} cat >>${done} #\n`)
  const healings = (): number => textOf(done).split('lock; heal').length - 1
  try {
    await using run = new Run(['--nodes', nodesFile])
    // Once before the run.
    await until(() => healings() === 1, BEGIN_MS_MAX)
    process.kill(run.pid, 'SIGKILL')
    await until(() => healings() === 2 && run.left().length === 0, GONE_MS_MAX)
  } finally {
    member.close()
    rmSync(folder, { recursive: true })
  }
})

test.runIf(process.getuid?.() === 0 && process.platform === 'linux')(
  'two that remove the same at the same time do not hinder each other',
  async () => {
    // The creator lives until all namespaces exist, so that no other run removes one that is being created.
    const creator = spawn('cat')
    const names = Array.from({ length: 12 }, (_, n) => `dlj-${creator.pid}-${n}`)
    for (const name of names) execFileSync('ip', ['netns', 'add', name])
    creator.stdin.end()
    await once(creator, 'exit')
    const clean = (): Promise<number | null> => {
      const child = spawn(process.execPath, [PROGRAM, 'clean'], { stdio: 'ignore' })
      return new Promise((resolve) => child.once('exit', resolve))
    }
    expect(await Promise.all([clean(), clean(), clean()])).toEqual([0, 0, 0])
    expect(names.filter((name) => existsSync(join('/run/netns', name)))).toEqual([])
  },
)
