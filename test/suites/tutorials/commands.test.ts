/** Follows the tutorial in each language as a reader does. Only the ports are changed, and the npm scripts skip the build. */
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { SMALL_JVM } from '../../../harness/java.ts'
import { isFree } from '../../../harness/ports.ts'
import { PROGRAM, projectFolder } from '../../../harness/processes.ts'
import { eventually } from '../../../harness/wait.ts'
import { PORT_FLAGS, PORTS } from '../interop/programs/brokers.ts'
import { type Program, Site } from '../interop/programs/site.ts'
import { type Block, blocksOf, PROGRAMS } from './pages.ts'

test.each(Object.keys(PROGRAMS))('the %s tutorial works on an open and a secured group', async (tutorial) => {
  const [startOpen, create, build, ...steps] = commandsOf(tutorial)
  const [sendMany, countReceived, startSecured, ...signIn] = steps.splice(
    steps.findIndex(({ heading }) => heading === 'Kill the leader'),
  )
  const site = cloneFor(tutorial)
  const terminal = await Terminal.open(site, 'second')
  await terminal.run(`export JAVA_TOOL_OPTIONS="${SMALL_JVM.join(' ')} $JAVA_TOOL_OPTIONS"`)

  for (const [name, start, prepare] of [
    ['open', startOpen, [create, build]],
    ['secured', startSecured, signIn],
  ] as const) {
    const cluster = await Terminal.open(site, name)
    cluster.shell.input(start.code)
    await cluster.shell.prints(/kills the leader/)
    for (const line of prepare.flatMap(({ code }) => code.trim().split('\n'))) await terminal.run(line)
    for (const { file, code } of blocksOf(tutorial)) if (file !== undefined) site.write(file, code)
    for (const step of steps) {
      // The pasted program has no credentials, so the page names another command for the secured group.
      if (name === 'secured' && /hello/i.test(step.code)) await terminal.run('tutorial send orders book')
      else await follow(step, terminal)
    }
    await failOver(sendMany, countReceived, terminal, cluster.shell)
    await cluster.interrupt()
  }
})

function commandsOf(tutorial: string): Block[] {
  const commands = blocksOf(tutorial).filter(({ language }) => language === 'sh')
  if (tutorial !== 'http') return commands
  // The page says that the PHP program prints no trace ids, and stores no message twice. Its duplicates therefore count.
  return commands.map((block) => ({
    ...block,
    code: block.code.replace(' | sort -u', ''),
    output: block.output?.replaceAll(' trace=...', ''),
  }))
}

async function follow({ code, output }: Block, terminal: Terminal): Promise<void> {
  const printed = await terminal.run(code)
  expect(printed, code).not.toContain('"error"')
  if (output !== undefined) expect(printed.replace(/trace=\w+/g, 'trace=...'), code).toBe(output)
  if (output?.startsWith('sent flaky trace='))
    expect(printed).toMatch(/sent flaky (trace=(?!0{32})\w{32})\nfailed .* \1\nprocessed .* \1/)
}

/** Kills the leader during `send`, and keeps it down until a new client has run `receive`. */
async function failOver(send: Block, receive: Block, terminal: Terminal, cluster: Program): Promise<void> {
  // Member 1 is the first of the endpoints, so its death also breaks the connections of most clients.
  await terminal.run('npm run -s cli -- member transfer 1')
  const leaderPid = Number(await cluster.prints(/processes .*member 1 (\d+)/))
  await cluster.prints(new RegExp(`kill -9 ${leaderPid}\\b(?!.*kill -9)`, 's'))
  const devPid = Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${leaderPid}/status`, 'utf8'))?.[1])
  const kill = async () => {
    await eventually(async () => expect(terminal.printed()).toMatch(/^sent 5\b/m))
    process.kill(leaderPid, 'SIGKILL')
  }
  // While `dledger dev` is stopped, it cannot restart the member.
  process.kill(devPid, 'SIGSTOP')
  try {
    await Promise.all([follow(send, terminal), kill()])
    await follow(receive, terminal)
    expect(await isFree(PORTS.client), 'member 1 is still down').toBe(true)
  } finally {
    process.kill(devPid, 'SIGCONT')
  }
  await cluster.prints(new RegExp(`pid ${leaderPid}\\) was killed.*was restarted`, 's'))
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
    // A test that timed out during the failover has left `dledger dev` stopped.
    this.#signal('SIGCONT')
    await eventually(async () => expect(this.#signal(0)).toBe(false))
  }

  #signal(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(-this.#pid, signal)
    } catch {
      return false
    }
  }
}
