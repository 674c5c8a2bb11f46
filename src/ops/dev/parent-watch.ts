/** Notices the end of the program that started this process, also if a wrapper such as `npx` or `sh -c` is between them. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { hasCode } from '../../store/has-code.ts'

const WATCH_MS = 250
const WRAPPERS_MAX = 8
const SHELL = /^(?:\S*\/)?(?:a|ba|da|k|z)?sh (?:-\w+ )*-[a-z]*c /
const PACKAGE_RUNNER = /^(?:(?:\S*\/)?node )?(?:\S*\/)?(?:npm|npx|pnpm|yarn)(?:-cli)?(?:\.[cm]?js)?(?: |$)/

interface ProcessFacts {
  readonly parent: number
  readonly command: string
}

/** Calls `gone` once, when the parent or one of `ancestors` has ended. */
export function watchParent(ancestors: readonly number[], gone: () => void): void {
  const parent = process.ppid
  const watch = setInterval(() => {
    if (process.ppid === parent && ancestors.every(isAlive)) return
    clearInterval(watch)
    gone()
  }, WATCH_MS).unref()
}

/** The pids from `parent` up to the first process that is no wrapper. Pid 1 has no parent. */
export function startersOf(
  parent: number,
  describe: (pid: number) => ProcessFacts | undefined = factsOf,
): number[] {
  const pids: number[] = []
  for (let pid = parent; pid > 0 && pids.length <= WRAPPERS_MAX;) {
    pids.push(pid)
    const facts = describe(pid)
    if (facts === undefined || !(SHELL.test(facts.command) || PACKAGE_RUNNER.test(facts.command))) break
    pid = facts.parent
  }
  return pids
}

function factsOf(pid: number): ProcessFacts | undefined {
  if (process.platform === 'win32') return undefined
  if (process.platform === 'linux')
    return { parent: Number(statOf(pid)[1] ?? 0), command: procText(pid, 'cmdline').replaceAll('\0', ' ') }
  const { stdout } = spawnSync('ps', ['-o', 'ppid=', '-o', 'command=', '-p', String(pid)], {
    encoding: 'utf8',
  })
  const [, parent, command] = /(\d+) +(.*)/.exec(stdout) ?? []
  return command === undefined ? undefined : { parent: Number(parent), command }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return false
  }
  return statOf(pid)[0] !== 'Z'
}

/** The fields after the name: state, parent and so on. */
function statOf(pid: number): string[] {
  const stat = procText(pid, 'stat')
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')
}

function procText(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8')
  } catch {
    return ''
  }
}
