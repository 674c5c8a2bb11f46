/** What a user does with the package: clones the sources, and uses an installation outside the checkout without root. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, cpSync, lstatSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join, relative } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished } from 'vitest'
import { freePort } from '../../../../harness/ports.ts'
import { CHECKOUT, type InstalledPackage, publicDirectory, UNPRIVILEGED } from './installed-package.ts'

const exec = promisify(execFile)
const RUN_MS_MAX = 60_000
const BLOCK_BYTES = 4_096
/** What .gitignore names, and the large directories that the build does not read. */
const NOT_CLONED =
  /^(?:\.git|\.builds|\.dledger|\.interop|node_modules|dist(?:-.*)?|coverage|.*-runs|test|bench)$/
export const CHECKOUT_COMMAND = /npm run cli|npm start|node bin\//

/** A user's program. The expected error proves that the types are not `any`. */
const APP = `
import { connect, DledgerError, type SendResult } from 'dledger'
declare const process: { argv: string[] }

const client = await connect({ endpoints: process.argv[2] ?? '' })
const sent: SendResult = await client.send('hello', { body: 'from the library' })
for await (const message of client.consumer({ topic: 'hello', group: 'me' })) {
  await message.ack()
  if (message.messageId !== sent.messageId) continue
  console.log(sent.status + ': ' + message.text())
  break
}
// @ts-expect-error A number is not a body.
const refused = await client.send('hello', { body: 1 }).catch((error: unknown) => error)
if (!(refused instanceof DledgerError)) throw new Error('a number was sent')
await client.close()
`

/**
 * Runs dev, produce, consume, the metrics, the console and a program in `project`, which depends on the package, with HTTP proxies set.
 * `cliCommand` is how the hints must name the CLI.
 */
export async function expectUsable(
  installed: InstalledPackage,
  project: string,
  cliCommand: string = 'dledger-cli',
): Promise<void> {
  await compileApp(project)
  const proxy = await countingProxy()
  const cwd = publicDirectory()
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }))
  chmodSync(cwd, 0o777)
  const proxies = {
    https_proxy: proxy.url,
    http_proxy: proxy.url,
    grpc_proxy: proxy.url,
    no_proxy: '',
    no_grpc_proxy: '',
  }
  const options = { ...UNPRIVILEGED, cwd, env: { ...installed.env, ...proxies, HOME: cwd } }
  const cli = async (...args: readonly string[]): Promise<string> => {
    const running = exec(join(installed.bin, 'dledger-cli'), args, { ...options, timeout: RUN_MS_MAX })
    running.child.stdin?.end()
    const { stdout, stderr } = await running
    return stdout + stderr
  }

  const ports = await portFlags()
  const dev = spawn(join(installed.bin, 'dledger'), ['dev', '--nodes', '1', ...ports], options)
  const exited = once(dev, 'exit')
  let output = ''
  for (const stream of [dev.stdout, dev.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
  try {
    await expect.poll(() => output, { timeout: RUN_MS_MAX }).toMatch(/Ctrl-C stops|^error/m)
    expect(output).toContain(`  ${cliCommand} produce hello`)
    expect(output).not.toMatch(CHECKOUT_COMMAND)
    expect(output).not.toContain('Warning:')
    expect(await cli('produce', 'hello', 'first message')).toMatch(/^Sent to hello/)
    expect(await cli('consume', 'hello', '-g', 'me', '-n', '1')).toContain('first message')
    await expect(cli('produce', 'absent', 'x')).rejects.toThrow('dledger-cli topic create absent')
    const http = `http://127.0.0.1:${ports[ports.indexOf('--metrics-port') + 1]}`
    expect(await (await fetch(`${http}/metrics`)).text()).toContain('process_cpu_seconds_total')
    const consoleUrl = /console +(http\S+)/.exec(output)?.[1] ?? ''
    expect(await (await fetch(consoleUrl)).text()).toContain('assets/main-')
    expect(await (await fetch(new URL('manual/operating/runbook.html', consoleUrl))).text()).toContain(
      'id="no-leader"',
    )
    const endpoints = /clients +(\S+)/.exec(output)?.[1] ?? ''
    const client = await exec(join(installed.bin, 'node'), [join(project, 'app.js'), endpoints], {
      ...options,
      timeout: RUN_MS_MAX,
    })
    expect(client).toEqual({ stdout: 'stored: from the library\n', stderr: '' })
    expect(proxy.connections()).toBe(0)
  } finally {
    dev.kill('SIGTERM')
    await exited
  }
  expect(dev.exitCode).toBe(0)
}

/** Commits the working tree, with its uncommitted changes, to a new repository without `node_modules` and `dist`. */
export async function unbuiltClone(directory: string): Promise<string> {
  const clone = join(directory, 'clone')
  cpSync(CHECKOUT, clone, { recursive: true, filter: (path) => !NOT_CLONED.test(relative(CHECKOUT, path)) })
  const settings = ['user.name=Test', 'user.email=test@example.invalid', 'commit.gpgsign=false'].flatMap(
    (one) => ['-c', one],
  )
  // In a Git hook, variables such as GIT_DIR would point these commands at the checkout.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')))
  for (const args of [['init'], ['add', '--all'], ['commit', '--message', 'Snapshot']]) {
    await exec('git', [...settings, ...args], { cwd: clone, env })
  }
  return clone
}

/** Type-checks and compiles the user's program, and the package's declarations, with nothing else installed. */
export async function compileApp(project: string): Promise<void> {
  const compilerOptions = {
    strict: true,
    target: 'ES2022',
    module: 'NodeNext',
    skipLibCheck: false,
    types: [],
  }
  writeFileSync(join(project, 'app.ts'), APP)
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['app.ts'] }))
  const compiler = join(CHECKOUT, 'node_modules', 'typescript', 'bin', 'tsc')
  await exec(process.execPath, [compiler, '-p', project]).catch((error: { stdout: string }) => {
    throw new Error(`a program that imports the package does not compile:\n${error.stdout}`)
  })
}

/** The files below `root`, and their size with each file and directory in whole blocks, as on common file systems. */
export function installedFiles(root: string): { readonly paths: string[]; readonly diskBytes: number } {
  const entries = readdirSync(root, { recursive: true, encoding: 'utf8' }).map((path) => ({
    path,
    stats: lstatSync(join(root, path)),
  }))
  return {
    paths: entries.filter(({ stats }) => stats.isFile()).map(({ path }) => path),
    diskBytes: entries.reduce((sum, { stats }) => sum + Math.ceil(stats.size / BLOCK_BYTES) * BLOCK_BYTES, 0),
  }
}

/** A proxy that refuses every request and counts them. */
async function countingProxy(): Promise<{ readonly url: string; connections(): number }> {
  let count = 0
  const server = createServer((socket) => {
    count += 1
    socket.destroy()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, connections: () => count }
}

async function portFlags(): Promise<string[]> {
  const flags = ['--port', '--peer-port', '--namesrv-port', '--metrics-port']
  const ports = await Promise.all(flags.map(() => freePort()))
  return flags.flatMap((flag, at) => [flag, `${ports[at]}`])
}
