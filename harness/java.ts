/** Apache RocketMQ's jars, and the Java programs of benchmarks and chaos runs that are compiled against them. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync, renameSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { projectFolder, track } from './processes.ts'

/** Options for a JVM under light load, which should use little CPU time and memory. */
export const SMALL_JVM: readonly string[] = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx512m']

/** Returns `given` after checking it. If it is empty, returns a directory that Maven fills on first use. */
export async function apacheJars(given: string): Promise<string> {
  if (given !== '') {
    if (!existsSync(given) || !readdirSync(given).some((name) => name.startsWith('rocketmq-client-'))) {
      throw new Error(
        `${given} is not a directory with Apache RocketMQ's jars: it has no rocketmq-client jar`,
      )
    }
    return resolve(given)
  }
  return mavenJars(join(projectFolder(), 'harness', 'pom.xml'), 'lib')
}

/** Returns a directory in `.apache`, which Maven fills with the dependencies of `pom` on first use and after a change. */
export async function mavenJars(pom: string, name: string): Promise<string> {
  const directory = join(projectFolder(), '.apache', `${name}-${crc32(readFileSync(pom)).toString(16)}`)
  if (existsSync(directory)) return directory
  console.log(`fetching the jars of ${pom} with Maven into ${directory}`)
  const partial = `${directory}-${process.pid}`
  const goal = ['dependency:copy-dependencies', '-DincludeScope=runtime', `-DoutputDirectory=${partial}`]
  await runTool('flock', [buildLockFile(), 'mvn', '-q', '-B', '-ntp', '-f', pom, ...goal])
  if (!existsSync(directory)) renameSync(partial, directory)
  return directory
}

/** The file that builds of clients lock, because runs share the build directories and Maven's repository. */
export function buildLockFile(): string {
  const folder = join(projectFolder(), '.interop')
  mkdirSync(folder, { recursive: true })
  return join(folder, 'lock')
}

/** The environment of Maven and `javac`, which exit before an optimizing compiler would pay off. */
export function toolEnvironment(): NodeJS.ProcessEnv {
  const options = `${SMALL_JVM.join(' ')} ${process.env['JAVA_TOOL_OPTIONS'] ?? ''}`
  return { ...process.env, JAVA_TOOL_OPTIONS: options }
}

/** Compiles `sources` into `folder`, and returns the class path that runs them. */
export async function compileJava(jars: string, sources: readonly string[], folder: string): Promise<string> {
  const classes = join(folder, 'classes')
  mkdirSync(classes, { recursive: true })
  const classPath = `${classes}:${join(jars, '*')}`
  await runTool('javac', ['-proc:none', '-cp', classPath, '-d', classes, ...sources])
  return classPath
}

/** Runs a program to its end. Rejects with its output if it fails, and with its name if it is not installed. */
export async function runTool(program: string, args: readonly string[]): Promise<void> {
  try {
    await promisify(execFile)(program, args, { env: toolEnvironment() })
  } catch (error) {
    const { code, stdout = '', stderr = '' } = error as { code?: unknown; stdout?: string; stderr?: string }
    const reason = code === 'ENOENT' ? 'is required, and is not on the PATH' : `failed:\n${stdout}${stderr}`
    throw new Error(`${program} ${reason}`, { cause: error })
  }
}

/**
 * Starts a JVM with `home` as its home directory. Its error output goes to `java.log` there, and so does its standard
 * output unless it is a client, whose lines `onLine` takes.
 */
export function startJava(
  classPath: string,
  home: string,
  args: readonly string[],
  onLine?: (line: string) => void,
): ChildProcess {
  mkdirSync(home, { recursive: true })
  const log = openSync(join(home, 'java.log'), 'a')
  // A client would otherwise load the broker's logging configuration, which is on the same class path.
  const logging = onLine === undefined ? [] : ['-Drmq.logback.configurationFile=rmq.client.logback.xml']
  const child = spawn('java', [`-Duser.home=${home}`, ...logging, '-cp', classPath, ...args], {
    stdio: ['pipe', onLine === undefined ? log : 'pipe', log],
    env: { ...process.env, ROCKETMQ_HOME: home },
  })
  closeSync(log)
  // A JVM that has exited is reported by whoever waits for its output.
  child.stdin?.on('error', () => undefined)
  if (onLine !== undefined && child.stdout !== null) createInterface(child.stdout).on('line', onLine)
  return track(child)
}
