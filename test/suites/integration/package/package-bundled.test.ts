/** An application that bundles the client, and runs where there is no `node_modules`. */
import { execFile } from 'node:child_process'
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { rolldown } from 'rolldown'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import { connect } from '../../../../src/client/index.ts'
import { CHECKOUT, publicDirectory } from './installed-package.ts'

const RUN_MS_MAX = 60_000

/** It loads before the client, and records each use of the file system and each native module. */
const PROBE = `const fs = require('node:fs')
const touched = (globalThis.touched = [])
function watch(owner, name) {
  const original = owner[name]
  owner[name] = Object.assign(function (...args) {
    touched.push(name + ' ' + args.find((arg) => typeof arg === 'string' || arg instanceof URL))
    return original.apply(this, args)
  }, original)
}
for (const owner of [fs, fs.promises])
  for (const name of Object.keys(owner)) if (/^(?:open|read|l?stat|exists|access|realpath|createRead)/.test(name)) watch(owner, name)
watch(process, 'dlopen')
require('node:module').syncBuiltinESMExports()`

const MAIN = `
const [endpoints, name, directory] = process.argv.slice(2)
async function useServices() {
  const client = await connect({ endpoints, spool: directory && { directory } })
  await client.admin.createTopic(name)
  await Promise.all(['a', 'b', 'c'].map((body) => client.send(name, { body })))
  const [message] = await client.consumer({ topic: name, group: name }).receive()
  await message.ack()
  await client.ledger(name).create()
  await client.ledger(name).append(['entry'])
  await client.close()
  return 'done'
}
const attempt = () => useServices().catch((error) => error instanceof DledgerError ? error.code + ': ' + error.message : error.stack)
attempt().then(async (result) => {
  const again = result === 'done' ? undefined : await attempt()
  console.log(JSON.stringify({ result, again, touched }))
})`

const SOURCES = {
  mjs: `import './probe.cjs'; import { connect, DledgerError } from 'dledger'; ${MAIN}`,
  cjs: `require('./probe.cjs'); const { connect, DledgerError } = require('dledger'); ${MAIN}`,
}

interface Report {
  readonly result: string
  /** The result of a second attempt after a failure. */
  readonly again?: string
  readonly touched: readonly string[]
}

let group: Group
let runCount = 0

beforeAll(async () => {
  group = await Group.start({ count: 1 })
})

afterAll(() => group.close())

describe.each(['mjs', 'cjs'] as const)('an application that is bundled as main.%s', (extension) => {
  test('calls every service, and reads no file and no native module', async () => {
    expect(await run(await bundled(extension))).toEqual({ result: 'done', touched: [] })
  })

  test('is told at each attempt what to install for a spool', async () => {
    const main = await bundled(extension)
    const { result, again } = await run(main, join(dirname(main), 'spool'))
    expect(result).toMatch(/^SPOOL_FAILED: .*"npm install level@10".*mark "dledger" as external/)
    expect(again).toBe(result)
  })

  test('has a spool beside an installed `level`, and its lock excludes an unbundled client', async () => {
    const main = await bundled(extension)
    link(join(CHECKOUT, 'node_modules', 'level'), join(dirname(main), 'node_modules', 'level'))
    const directory = join(dirname(main), 'spool')
    await using holder = await connect({ endpoints: group.endpoints, spool: { directory } })
    expect((await run(main, directory)).result).toMatch(/^SPOOL_LOCKED/)
    await holder.close()
    const { result, touched } = await run(main, directory)
    expect(result).toBe('done')
    expect(touched).toContainEqual(expect.stringMatching(/^dlopen .*\.node$/))
  })
})

/** Returns the path of the bundle, which is alone in its directory. */
async function bundled(extension: keyof typeof SOURCES): Promise<string> {
  const directory = publicDirectory()
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const [input, file] = [join(directory, `app/main.${extension}`), join(directory, `out/main.${extension}`)]
  link(CHECKOUT, join(directory, 'app/node_modules/dledger'))
  writeFileSync(join(directory, 'app/probe.cjs'), PROBE)
  writeFileSync(input, SOURCES[extension])
  const warnings: string[] = []
  await using build = await rolldown({
    input,
    platform: 'node',
    onLog: (_, { message }) => void warnings.push(message),
  })
  await build.write({ file, format: extension === 'mjs' ? 'esm' : 'cjs' })
  expect(warnings).toEqual([])
  return file
}

async function run(main: string, ...spoolDirectory: readonly string[]): Promise<Report> {
  runCount += 1
  const args = [main, group.endpoints.join(), `bundled-${runCount}`, ...spoolDirectory]
  const options = { cwd: dirname(main), env: {}, timeout: RUN_MS_MAX }
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, options)
  expect(stderr).toBe('')
  return JSON.parse(stdout) as Report
}

function link(target: string, path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  symlinkSync(target, path)
}
