/** A temporary directory, and the programs that run in it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { compileJava, mavenJars, SMALL_JVM } from '../../../../harness/java.ts'
import { keepLogs } from '../../../../harness/kept-logs.ts'
import { isAlive, sendSignal, tailOf, track } from '../../../../harness/processes.ts'
import { sleep, WAIT } from '../../../../harness/wait.ts'

export interface Program {
  readonly output: () => string
  readonly input: (line: string) => void
  /** Waits until the output matches, and returns the first group of the match. */
  readonly prints: (pattern: RegExp) => Promise<string | undefined>
}

export class Site {
  readonly #folder = mkdtempSync(join(tmpdir(), 'dledger-programs-'))
  readonly #children: ChildProcess[] = []

  path(name: string): string {
    return join(this.#folder, name)
  }

  /** Writes text, or an object as JSON, and returns the path. */
  write(name: string, content: string | object): string {
    const file = this.path(name)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content), { mode: 0o600 })
    return file
  }

  start(name: string, command: string, args: readonly string[]): Program {
    const file = this.path(`${name}.log`)
    const log = openSync(file, 'w')
    const child = track(spawn(command, args, { cwd: this.#folder, stdio: ['pipe', log, log] }))
    closeSync(log)
    this.#children.push(child)
    const output = () => readFileSync(file, 'utf8')
    const prints = async (pattern: RegExp) => {
      for (const end = performance.now() + WAIT.timeout; ; await sleep(WAIT.interval)) {
        const match = pattern.exec(output())
        if (match !== null) return match[1]
        if (!isAlive(child) || performance.now() > end)
          throw new Error(`${name} did not print ${pattern}:\n${tailOf(file, 20)}`)
      }
    }
    return { output, prints, input: (line) => child.stdin?.write(`${line}\n`) }
  }

  /** Runs the class `name` from the directory of that name, with the jars of its pom.xml. */
  async startJava(name: string, properties: Record<string, string | number>): Promise<Program> {
    const source = join(import.meta.dirname, name.toLowerCase())
    const jars = await mavenJars(join(source, 'pom.xml'), name.toLowerCase())
    const classPath = await compileJava(jars, [join(source, `${name}.java`)], this.#folder)
    const flags = Object.entries(properties).map(([key, value]) => `-D${key}=${value}`)
    return this.start(name, 'java', [...SMALL_JVM, ...flags, '-cp', classPath, name])
  }

  async close(): Promise<void> {
    // After SIGKILL, the members of `dledger dev` could still hold their ports.
    await Promise.all(
      this.#children.map((child) =>
        sendSignal(child, child.spawnargs.includes('dev') ? 'SIGTERM' : 'SIGKILL'),
      ),
    )
    for (const folder of [this.#folder, this.path('dev/logs')]) keepLogs(folder)
    rmSync(this.#folder, { recursive: true })
  }
}
