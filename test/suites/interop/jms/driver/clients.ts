/** The Java programs, and how each is built and run. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { SMALL_JVM } from '../../../../../harness/java.ts'
import { track } from '../../../../../harness/processes.ts'
import type { Program } from '../../driver/languages.ts'

const RUN_MS_MAX = 600_000
/** Relative to `test/suites/interop`. */
const SPRING_EXAMPLE = join('..', '..', '..', 'examples', 'spring-jms')

export interface Client extends Program {
  readonly library: string
}

export const JAVA_CLIENTS: readonly Client[] = [
  java('joram', 'JORAM 1.0 with Qpid JMS 1.16.0', join('jms', 'joram'), 'Joram'),
  java('qpid', 'Qpid JMS 2.11.0', join('jms', 'qpid'), 'cases.Main'),
  java('spring', 'Spring 7.1.1 with Qpid JMS 2.11.0', SPRING_EXAMPLE, 'Orders'),
]

export interface JavaRun {
  readonly command: readonly string[]
  /** Gets the error output. */
  readonly logFile: string
  readonly env?: Readonly<Record<string, string>>
  readonly onLine?: (line: string, answer: () => void) => void
}

/** Returns the standard output. Rejects unless the program exits with 0. */
export async function runJava({ command, logFile, env, onLine }: JavaRun): Promise<string> {
  const [program = '', ...args] = command
  const child = spawn(program, args, { env: { ...process.env, ...env }, timeout: RUN_MS_MAX })
  track(child)
  child.stderr.pipe(createWriteStream(logFile))
  child.stdin.on('error', () => undefined)
  const lines: string[] = []
  createInterface(child.stdout).on('line', (line) => {
    lines.push(line)
    onLine?.(line, () => child.stdin.write('\n'))
  })
  const [code, signal] = await once(child, 'close')
  if (code !== 0) throw new Error(`java ended with ${code ?? signal}: see ${logFile}`)
  return lines.join('\n')
}

function java(name: string, library: string, source: string, main: string): Client {
  return {
    name,
    library,
    paths: { source, build: `jms-${name}` },
    tools: ['java', 'javac', 'mvn'],
    steps: () => [
      ['mvn', '-q', '-B', '-ntp', 'dependency:build-classpath', '-Dmdep.outputFile=classpath.txt'],
      ['sh', '-c', 'javac -proc:none -encoding UTF-8 -d . -cp @classpath.txt *.java'],
    ],
    command: (folder) => {
      const jars = readFileSync(join(folder, 'classpath.txt'), 'utf8').trim()
      return ['java', ...SMALL_JVM, '-cp', `${folder}:${jars}`, main]
    },
  }
}
