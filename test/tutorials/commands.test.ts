/** Follows each tutorial as a reader does. Only the ports are changed, and the npm scripts skip the build. */
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { SMALL_JVM } from '../../harness/java.ts'
import { PROGRAM, projectFolder } from '../../harness/processes.ts'
import { eventually } from '../../harness/wait.ts'
import { PORT_FLAGS, PORTS } from '../interop/programs/brokers.ts'
import { type Program, Site } from '../interop/programs/site.ts'
import { type Block, blocksOf, PROGRAMS } from './pages.ts'

test.each(Object.keys(PROGRAMS))('the %s tutorial works on an open and a secured group', async (tutorial) => {
  const [startOpen, setUp, ...steps] = blocksOf(tutorial).filter(({ language }) => language === 'sh')
  const [startSecured, signIn] = steps.splice(-2)
  const site = cloneFor(tutorial)
  const terminal = await Terminal.open(site, 'second')
  await terminal.run(`export JAVA_TOOL_OPTIONS="${SMALL_JVM.join(' ')} $JAVA_TOOL_OPTIONS"`)

  for (const [name, start, prepare] of [
    ['open', startOpen, setUp],
    ['secured', startSecured, signIn],
  ] as const) {
    const cluster = await Terminal.open(site, name)
    cluster.shell.input(start.code)
    await cluster.shell.prints(/kills the leader/)
    for (const line of prepare.code.trim().split('\n')) await terminal.run(line)
    let printed = ''
    for (const step of steps) printed += await follow(step, terminal, cluster.shell)
    // The HTTP tutorial has a fixed trace id in its expected output.
    if (tutorial !== 'http')
      expect(printed).toMatch(/sent book (trace=(?!0{32})\w{32})\nprocessed book .* \1/)
    await cluster.interrupt()
  }
})

async function follow({ code, output }: Block, terminal: Terminal, cluster: Program): Promise<string> {
  if (code.includes('$(seq')) return killLeaderDuring(code, terminal, cluster)
  const printed = await terminal.run(code)
  expect(printed, code).not.toContain('"error"')
  if (output !== undefined) expect(printed.replace(/trace=\w+/g, 'trace=...'), code).toBe(output)
  return printed
}

async function killLeaderDuring(code: string, terminal: Terminal, cluster: Program): Promise<string> {
  // Clients connect to member 1 first, so its death also breaks their connections.
  await terminal.run('npm run -s cli -- member transfer 1')
  const kill = async () => {
    await eventually(async () => expect(terminal.printed()).toMatch(/^sent 5\b/m))
    const pid = await cluster.prints(/^.*kill -9 (\d+)/s)
    process.kill(Number(pid), 'SIGKILL')
    await cluster.prints(new RegExp(`pid ${pid}\\) was killed`))
  }
  const [printed] = await Promise.all([terminal.run(code), kill()])
  return printed
}

function cloneFor(tutorial: string): Site {
  const site = new Site()
  onTestFinished(() => site.close())
  const directory = `examples/tutorial/${tutorial}`
  cpSync(join(projectFolder(), directory), site.path(directory), { recursive: true })
  const start = `node '${PROGRAM}' dev ${PORT_FLAGS.join(' ')}`
  const cli = `DLEDGER_ENDPOINTS=127.0.0.1:${PORTS.client} node '${join(projectFolder(), 'bin/dledger-cli.cjs')}'`
  site.write('package.json', { scripts: { start, cli } })
  return site
}

/** A shell in a process group of its own. It exits at the first command that fails. */
class Terminal {
  readonly shell: Program
  readonly #site: Site
  readonly #pid: number
  #commandCount = 0

  private constructor(site: Site, shell: Program, pid: number) {
    this.#site = site
    this.shell = shell
    this.#pid = pid
  }

  static async open(site: Site, name: string): Promise<Terminal> {
    const shell = site.start(name, 'setsid', ['bash', '-eo', 'pipefail'])
    // The developer's own settings must not direct a command to another cluster.
    shell.input('unset DLEDGER_PROFILE DLEDGER_CA NAMESRV_ADDR {DLEDGER_,}{ACCESS,SECRET}_KEY; echo pid $$')
    const terminal = new Terminal(site, shell, Number(await shell.prints(/pid (\d+)/)))
    onTestFinished(() => terminal.interrupt())
    return terminal
  }

  async run(code: string): Promise<string> {
    const moved = code.replace(/:808([123])/g, (_, member) => `:${PORTS.client + Number(member) - 1}`)
    const done = `done ${++this.#commandCount};`
    this.#site.write('stdout.log', '')
    this.shell.input(`{ ${moved}\n} < /dev/null > stdout.log; cat stdout.log; echo '${done}'`)
    await this.shell.prints(new RegExp(done))
    return this.printed()
  }

  /** The standard output of the latest commands. */
  printed(): string {
    return readFileSync(this.#site.path('stdout.log'), 'utf8')
  }

  /** Stops the shell's processes, and waits until they have exited. */
  async interrupt(): Promise<void> {
    this.#signal('SIGTERM')
    await eventually(async () => expect(this.#signal(0)).toBe(false))
  }

  #signal(signal: 'SIGTERM' | 0): boolean {
    try {
      return process.kill(-this.#pid, signal)
    } catch {
      return false
    }
  }
}
