import { spawn, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = join(import.meta.dirname, '..')
/** Writes two files with a pause between them, as a compiler does. */
const COMPILER = `
const { mkdirSync, writeFileSync } = require('node:fs')
const out = process.argv.at(-1)
mkdirSync(out)
writeFileSync(out + '/a.js', '')
setTimeout(() => { mkdirSync(out + '/b', { recursive: true }); writeFileSync(out + '/b/b.js', '') }, 100 * Math.random())
`

/** A project with one source file, and the program that builds it. */
function project() {
  const root = mkdtempSync(join(tmpdir(), 'dledger-setup-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const add = (name: string, text: string): void => {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  for (const name of ['scripts/setup.mjs', 'bin/node-version.cjs']) cpSync(join(ROOT, name), join(root, name))
  for (const name of ['package.json', 'package-lock.json', 'tsconfig.json']) add(name, '{}')
  add('src/a.ts', '')
  add('node_modules/typescript/bin/tsc', COMPILER)
  const program = `import('${root}/scripts/setup.mjs').then((setup) => setup.compile('tsconfig.json', ['src'], 'dist'))`
  return { root, add, program }
}

test('programs that are started at the same time after a change all find the whole build', async () => {
  const { root, program } = project()
  const start = (): Promise<number | null> => {
    const child = spawn(process.execPath, ['-e', program], { stdio: 'ignore' })
    return new Promise((resolve) => child.once('exit', resolve))
  }
  expect(await Promise.all([start(), start(), start(), start()])).toEqual([0, 0, 0, 0])
  expect(readdirSync(root).filter((name) => name.startsWith('dist'))).toEqual(['dist'])
  const built = readdirSync(join(root, 'dist'), { recursive: true })
  expect(built).toHaveLength(4)
  expect(built).toEqual(expect.arrayContaining(['.dledger-build', 'a.js', 'b', 'b/b.js']))
})

test('a change to any kind of source file of the console causes a build', () => {
  const { add, program } = project()
  const builds = (): boolean => spawnSync(process.execPath, ['-e', program]).stderr.includes('compiling')
  expect([builds(), builds()]).toEqual([true, false])
  for (const name of ['page.tsx', 'page.css', 'index.html', 'favicon.svg', 'tsconfig.json']) {
    add(`src/console/browser/${name}`, '')
    expect(builds(), name).toBe(true)
  }
})
