import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = join(import.meta.dirname, '..', '..', '..')
/** Writes two files with a pause between them, as a bundler does. */
const BUNDLER = `
const { mkdirSync, writeFileSync } = require('node:fs')
const out = process.argv[2]
mkdirSync(out)
writeFileSync(out + '/a.js', '')
setTimeout(() => { mkdirSync(out + '/b', { recursive: true }); writeFileSync(out + '/b/b.js', '') }, 100 * Math.random())
`
/**
 * Installs the locked packages below `--prefix`. With `HOLD` it behaves like an interrupted npm: it outlives its parent,
 * and deletes its work once the file `HOLD` exists.
 */
const NPM = `
const fs = require('node:fs')
const { HOLD } = process.env
process.chdir(process.argv.at(-1))
const empty = () => fs.rmSync('node_modules', { recursive: true, force: true })
const lock = fs.readFileSync('package-lock.json', 'utf8')
empty()
for (const path of Object.keys(JSON.parse(lock).packages)) {
  fs.mkdirSync(path, { recursive: true })
  fs.writeFileSync(path + '/package.json', '{}')
}
if (HOLD === undefined) fs.writeFileSync('node_modules/.package-lock.json', lock)
else {
  process.kill(process.ppid, 'SIGINT')
  setInterval(() => fs.existsSync(HOLD) && (empty(), fs.rmSync(HOLD), process.exit(1)), 10)
  setTimeout(process.exit, 60_000)
}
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
  for (const name of ['package.json', 'package-lock.json']) add(name, '{}')
  add('src/a.ts', '')
  add('bundler.cjs', BUNDLER)
  const program = `import('${root}/scripts/setup.mjs').then((setup) => setup.build({ bundling: 'bundler.cjs' }, []))`
  return { root, add, program }
}

/** A project with locked packages, and a function that starts its installation. */
function projectWithPackages() {
  const { root, add } = project()
  const lock = (...names: string[]): void => {
    const packages = Object.fromEntries(names.map((name) => [`node_modules/${name}`, { version: '1.0.0' }]))
    add('package-lock.json', JSON.stringify({ packages }))
  }
  add('npm-cli.js', NPM)
  add('.npmrc', '')
  lock('a', '@scope/b')
  const program = `import('${root}/scripts/setup.mjs').then((setup) => setup.install())`
  const install = async (variables = {}): Promise<unknown[]> => {
    const env = { ...process.env, npm_execpath: join(root, 'npm-cli.js'), ...variables }
    return once(spawn(process.execPath, ['-e', program], { env, stdio: 'ignore' }), 'exit')
  }
  const installed = (): string[] => readdirSync(join(root, 'node_modules')).sort()
  return { root, add, lock, install, installed }
}

test('an interrupted installation that rolls back late leaves the next one whole', async () => {
  const { root, add, install, installed } = projectWithPackages()
  const HOLD = join(root, 'roll-back')
  expect(await install({ HOLD })).toEqual([null, 'SIGINT'])
  expect(await install()).toEqual([0, null])
  add('roll-back', '')
  await expect.poll(() => existsSync(HOLD), { timeout: 30_000 }).toBe(false)
  expect(installed()).toEqual(['.package-lock.json', '@scope', 'a'])
})

test('the packages are installed again only if one is missing or the lock file differs', async () => {
  const { root, add, lock, install, installed } = projectWithPackages()
  await install()
  add('node_modules/stray', '')
  await install()
  expect(installed()).toEqual(['.package-lock.json', '@scope', 'a', 'stray'])
  rmSync(join(root, 'node_modules/a'), { recursive: true })
  await install()
  expect(installed()).toEqual(['.package-lock.json', '@scope', 'a'])
  lock('c')
  await install()
  expect(installed()).toEqual(['.package-lock.json', 'c'])
})

test('a package for another platform that npm has recorded causes no installation', async () => {
  const { add, install, installed } = projectWithPackages()
  const other = { version: '1.0.0', optional: true }
  add('package-lock.json', JSON.stringify({ packages: { 'node_modules/other': other } }))
  const recorded = { 'node_modules/other': { ...other, ideallyInert: true } }
  add('node_modules/.package-lock.json', JSON.stringify({ packages: recorded }))
  expect(await install()).toEqual([0, null])
  expect(installed()).toEqual(['.package-lock.json'])
})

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
  const builds = (): boolean => spawnSync(process.execPath, ['-e', program]).stderr.includes('bundling')
  expect([builds(), builds()]).toEqual([true, false])
  for (const name of ['page.tsx', 'page.css', 'index.html', 'favicon.svg', 'tsconfig.json']) {
    add(`src/console/browser/${name}`, '')
    expect(builds(), name).toBe(true)
  }
})

test('a deleted output causes a build', () => {
  const { root, program } = project()
  spawnSync(process.execPath, ['-e', program])
  rmSync(join(root, 'dist/b/b.js'))
  spawnSync(process.execPath, ['-e', program])
  expect(existsSync(join(root, 'dist/b/b.js'))).toBe(true)
})

test('an edit that is saved during a build and then undone causes another build', () => {
  const { add, program } = project()
  add('bundler.cjs', `${BUNDLER}writeFileSync('src/a.ts', 'edited')`)
  spawnSync(process.execPath, ['-e', program])
  add('src/a.ts', '')
  expect(String(spawnSync(process.execPath, ['-e', program]).stderr)).toContain('bundling')
})

test.each([
  ['a first build', 'writeFileSync', false],
  ['the replacement of an outdated build', 'renameSync', true],
])('a program that is overtaken in %s leaves the build that the other one uses', async (_, call, isBuilt) => {
  const { root, add, program } = project()
  if (isBuilt) spawnSync(process.execPath, ['-e', program])
  add('src/a.ts', 'changed')
  // The slower program runs the faster one to its end, after it has found the build outdated.
  const overtaken = `
    const fs = require('node:fs'), original = fs.${call}
    fs.${call} = (path, ...rest) => {
      if (/(dist|dledger-build)$/.test(path) && !fs.existsSync('${root}/dist/in-use')) {
        require('node:child_process').spawnSync(process.execPath, ['-e', ${JSON.stringify(program)}])
        fs.closeSync(fs.openSync('${root}/dist/in-use', 'w'))
        fs.${call} = original
        require('node:module').syncBuiltinESMExports()
      }
      return original(path, ...rest)
    }
    ${program}`
  expect(spawnSync(process.execPath, ['-e', overtaken], { timeout: 20_000 }).status).toBe(0)
  expect(readdirSync(join(root, 'dist')).sort()).toEqual(['.dledger-build', 'a.js', 'b', 'in-use'])
  expect(readdirSync(root).filter((name) => name.startsWith('dist'))).toEqual(['dist'])
})
