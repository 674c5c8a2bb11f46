import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = join(import.meta.dirname, '..', '..', '..')
/** Bundles the parts `a` and `b`, and prints the name of each that it did not copy. With `SAVE` it edits an input meanwhile. */
const BUNDLER = `
import { writeFileSync } from 'node:fs'
import { rolldown } from 'rolldown'
import { buildPart, DIST } from './scripts/build-part.mjs'
for (const name of ['a', 'b']) {
  await buildPart(name, async (part) => {
    await using build = await rolldown({ input: 'src/' + name + '.ts', plugins: [part.plugin] })
    part.addBundle('.', (await build.write({ dir: DIST })).output)
    if (process.env.SAVE) writeFileSync('src/limit.ts', process.env.SAVE)
    process.stdout.write(name)
  })
}`

function project() {
  const root = mkdtempSync(join(tmpdir(), 'dledger-parts-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const add = (name: string, text: string): void => {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  for (const name of ['scripts', 'bin']) cpSync(join(ROOT, name), join(root, name), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'), 'junction')
  for (const name of ['package-lock.json', 'tsconfig.json']) add(name, '{}')
  add('bundler.mjs', BUNDLER)
  add('src/limit.ts', 'export const LIMIT = 1')
  add('src/a.ts', "import { LIMIT } from './limit.ts'; console.log(LIMIT)")
  add('src/b.ts', "console.log('b')")
  let builds = 0
  const build = (variables = {}): string => {
    const args = ['bundler.mjs', `out-${builds + 1}`, `out-${builds++}`]
    return execFileSync(process.execPath, args, { cwd: root, env: variables, encoding: 'utf8' })
  }
  const built = (name: string): string => readFileSync(join(root, `out-${builds}`, name), 'utf8')
  return { root, add, build, built }
}

test('a part is built again only when one of its modules or a setting changes', () => {
  const { root, add, build, built } = project()
  expect(build()).toBe('ab')
  add('src/limit.ts', 'export const LIMIT = 2')
  expect(build()).toBe('a')
  expect(built('a.js')).toContain('2')
  expect(built('b.js')).toContain('console.log')
  add('src/a.ts', 'console.log(3)')
  rmSync(join(root, 'src/limit.ts'))
  expect(build()).toBe('a')
  add('package-lock.json', '{ "packages": {} }')
  expect(build()).toBe('ab')
})

test('a part whose module was saved during its build is not reused', () => {
  const { build, built } = project()
  build({ SAVE: 'export const LIMIT = 2' })
  expect(build()).toBe('a')
  expect(built('a.js')).toContain('2')
})

test('a part whose record is damaged is built again', () => {
  const { add, build } = project()
  build()
  add('out-1/.parts/a.json', '')
  expect(build()).toBe('a')
})
