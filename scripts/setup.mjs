/**
 * Makes a clone runnable: installs the packages and bundles the sources. It skips steps whose inputs are unchanged and
 * prints its progress. It uses only Node built-ins, because it runs before anything is installed.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { createRequire, enableCompileCache } from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const { nodeFault } = createRequire(import.meta.url)('../bin/node-version.cjs')

/** The project's root directory. */
export const ROOT = dirname(dirname(fileURLToPath(import.meta.url)))

const PACKAGES = 'node_modules'
/** The prefix of the directories in `PACKAGES` where npm installs. */
const STAGE = '.dledger-next-'
/** The workspace that declares the libraries inside the bundles. */
const BUNDLED = 'src/bundled/package.json'
const OUT = 'dist'
/** The file in `OUT` with the hash of the build's inputs, and then a line for each output. */
const MARK = '.dledger-build'

/** The scripts that fill `OUT`, by their progress message. */
const BUNDLERS = {
  'bundling the programs': 'scripts/bundle.mjs',
  'bundling the console': 'scripts/bundle-console.mjs',
}

/** The files that every part of the build depends on. */
export const BUILD_SETTINGS = [
  ...Object.values(BUNDLERS),
  'scripts/build-part.mjs',
  'scripts/constant-imports.mjs',
  'scripts/declarations.mjs',
  'scripts/licenses.mjs',
  'scripts/render-manual.mjs',
  'tsconfig.json',
  'package-lock.json',
]

/** Installs and builds whatever is out of date. On failure, prints the error and exits. */
export function setUp() {
  install()
  build(BUNDLERS, [...BUILD_SETTINGS, ...manualPages()])
}

/** Keeps the stripped and compiled modules of this process for the next run, and returns the directory of the cache. */
export function useCompileCache() {
  return enableCompileCache(join(ROOT, PACKAGES, '.cache', 'compiled')).directory
}

/** The pages of the manual that the console serves. */
export function manualPages() {
  return ['docs/operating', 'docs/reference', 'docs/using'].flatMap((folder) =>
    readdirSync(join(ROOT, folder))
      .filter((name) => name.endsWith('.md'))
      .map((name) => `${folder}/${name}`)
      .sort(),
  )
}

/**
 * Replaces `OUT` with a directory that `bundlers` fill, unless `OUT` was built from the same `src` and `otherInputs`
 * and still has all its files. Checking the types would take most of the time, so that is left to `npm run types`.
 */
export function build(bundlers, otherInputs) {
  const inputs = [...sourcesBelow('src'), ...otherInputs]
  const times = modificationTimesOf(inputs)
  const wanted = hashOf(inputs)
  const isCurrent = () => {
    const [hash, ...outputs] = textOf(join(ROOT, OUT, MARK)).split('\n')
    return hash === wanted && outputs.every((path) => existsSync(join(ROOT, OUT, path)))
  }
  if (isCurrent()) return
  const next = `${OUT}-next-${process.pid}`
  for (const [what, script] of Object.entries(bundlers)) run(what, [script, next, OUT], () => remove(next))
  // The bundles may have the text of a file that was saved during the build, even if that edit is undone later.
  const hash = modificationTimesOf(inputs) === times ? wanted : ''
  const outputs = readdirSync(join(ROOT, next), { recursive: true })
  writeFileSync(join(ROOT, next, MARK), [hash, ...outputs].join('\n'))
  replace(OUT, next, isCurrent)
}

function modificationTimesOf(files) {
  return files.map((file) => statSync(join(ROOT, file), { throwIfNoEntry: false })?.mtimeMs).join()
}

/**
 * Renames the finished directory `next` to `out`, so that no process sees a partial build. If a concurrent build of the same
 * inputs is faster, its output stays, because a program may be loading it.
 */
function replace(out, next, isCurrent) {
  for (move(next, out); existsSync(join(ROOT, next)); move(next, out)) {
    const inode = statSync(join(ROOT, out), { bigint: true, throwIfNoEntry: false })?.ino
    if (isCurrent()) remove(next)
    // Each outdated build has its own destination. So this does nothing if another process has replaced it since the check.
    else if (inode !== undefined) move(out, `${out}-outdated-${inode}`)
  }
  removeAbandoned('.', `${out}-next-`)
  const names = readdirSync(ROOT)
  if (names.some((name) => name.startsWith(`${out}-next-`))) return
  for (const name of names) if (name.startsWith(`${out}-outdated-`)) remove(name)
}

/** Removes the temporary directories in `folder` whose process has exited. */
function removeAbandoned(folder, prefix) {
  for (const name of readdirSync(join(ROOT, folder))) {
    if (!name.startsWith(prefix) || isAlive(Number(name.split('-').at(-1)))) continue
    try {
      remove(join(folder, name))
    } catch (error) {
      // A child of that process still writes there, so the directory is left for a later run.
      if (error.code !== 'ENOTEMPTY') throw error
    }
  }
}

/** Does nothing if `from` is missing or `to` already exists. */
function move(from, to) {
  try {
    renameSync(join(ROOT, from), join(ROOT, to))
  } catch (error) {
    if (!['ENOENT', 'ENOTEMPTY', 'EEXIST'].includes(error.code)) throw error
  }
}

function isAlive(pid) {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return error.code === 'EPERM'
  }
}

function remove(name) {
  rmSync(join(ROOT, name), { recursive: true, force: true })
}

/** Runs a Node script in the project root with inherited stdio, and returns its exit code. */
export function runNode(args, env = {}) {
  const { status, error } = spawnSync(process.execPath, args, {
    cwd: ROOT,
    stdio: 'inherit',
    env: { ...process.env, ...env },
  })
  if (error !== undefined) giveUp(`${args[0]} cannot be started: ${error.message}`)
  return status ?? 1
}

/**
 * Installs the packages, unless they match the lock file. npm works in a directory of its own, because after Ctrl-C it
 * can run on for a minute and then roll back, which would delete the packages of the next run.
 */
export function install() {
  const fault = nodeFault()
  if (fault !== '') giveUp(fault)
  if (installedAsLocked()) return
  const stage = join(PACKAGES, `${STAGE}${process.pid}`)
  mkdirSync(join(ROOT, stage), { recursive: true })
  for (const name of ['package.json', 'package-lock.json', '.npmrc', BUNDLED]) {
    if (existsSync(join(ROOT, name))) cpSync(join(ROOT, name), join(ROOT, stage, name))
  }
  const flags = ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']
  // Overrides settings inherited from a parent npm, such as those of `npm install -g` or `npm pack --dry-run`.
  const overrides = [
    '--include=dev',
    '--include=optional',
    '--global=false',
    '--location=project',
    '--dry-run=false',
    '--prefix',
    join(ROOT, stage),
  ]
  const args = [npmProgram(), ...flags, ...overrides]
  run('installing the packages of package-lock.json (npm ci)', args, () => remove(stage))
  // Another process may have installed them in the meantime, and may be using them.
  if (!installedAsLocked()) replacePackages(join(stage, PACKAGES))
  remove(stage)
  removeAbandoned(PACKAGES, STAGE)
}

/** Replaces the content of `PACKAGES`. The directory itself stays, because it can be a mount point. */
function replacePackages(next) {
  for (const name of readdirSync(join(ROOT, PACKAGES))) {
    if (!name.startsWith(STAGE)) remove(join(PACKAGES, name))
  }
  for (const name of readdirSync(join(ROOT, next))) move(join(next, name), join(PACKAGES, name))
}

/** Whether the packages that npm has recorded match the lock file, and are still there. */
function installedAsLocked() {
  const there = textOf(join(ROOT, PACKAGES, '.package-lock.json'))
  if (there === '') return false
  const installed = JSON.parse(there).packages ?? {}
  const locked = JSON.parse(textOf(join(ROOT, 'package-lock.json'))).packages ?? {}
  return Object.entries(locked).every(
    ([path, { version, optional, link }]) =>
      path === '' ||
      // Nothing imports the workspace, and on Windows its link still points into the stage.
      link === true ||
      // Some versions of npm 11 also record the optional packages that they have skipped.
      (optional === true && (installed[path] === undefined || installed[path].ideallyInert === true)) ||
      (installed[path]?.version === version && existsSync(join(ROOT, path, 'package.json'))),
  )
}

/** The path of npm's entry script, so that no shell is needed: the parent npm, or the one beside this Node. */
export function npmProgram() {
  const beside = dirname(process.execPath)
  const places = [
    process.env.npm_execpath ?? '',
    join(beside, 'node_modules', 'npm', 'bin', 'npm-cli.js'),
    join(beside, '..', 'lib', 'node_modules', 'npm', 'bin', 'npm-cli.js'),
  ]
  const found = places.find((place) => place.endsWith('npm-cli.js') && existsSync(place))
  return found ?? giveUp('npm was not found beside this Node: run "npm ci" yourself, then try again')
}

/** Runs a Node script with a progress message. On failure, prints its output and exits. */
export function run(what, args, cleanUp = () => {}) {
  const started = Date.now()
  process.stderr.write(`${what} ... `)
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' })
  process.stderr.write(`${((Date.now() - started) / 1000).toFixed(1)} s\n`)
  if (status === 0) return
  cleanUp()
  giveUp(`${stdout ?? ''}${stderr ?? ''}${what} failed`)
}

function sourcesBelow(folder) {
  const names = readdirSync(join(ROOT, folder), { recursive: true }).map(String)
  return names
    .filter((name) => /\.(?:tsx?|css|html|svg)$|tsconfig\.json$/.test(name))
    .map((name) => join(folder, name))
    .sort()
}

/** The hash of the names and contents of `files`, which are relative to `ROOT`. */
export function hashOf(files) {
  const hash = createHash('sha256')
  for (const file of files) hash.update(`\n${file}\n`).update(readFileSync(join(ROOT, file)))
  return hash.digest('hex')
}

function textOf(file) {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}

export function giveUp(sentence) {
  console.error(sentence)
  process.exit(1)
}
