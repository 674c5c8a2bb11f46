/**
 * Runs a CommonJS bundle with V8's code cache. Node's own compile cache checks no owner.
 *
 * The cache is not reproducible, so no package includes it. `broker` and `namesrv` use none, because they change V8's
 * flags after their code has loaded, and V8 accepts code only under the flags with which it was saved.
 */
'use strict'

const { subscribe } = require('node:diagnostics_channel')
const { readFileSync, statSync } = require('node:fs')
const { createRequire } = require('node:module')
const path = require('node:path')
const { cachedDataVersionTag } = require('node:v8')
const { Script } = require('node:vm')
const { crc32 } = require('node:zlib')
const { CodeCache } = require('./code-cache.cjs')

/** Runs the entry chunk `main`. `args` are the program's arguments. */
module.exports = function runBundle(main, args) {
  // Node maps stack traces and measures coverage only for the modules that it has compiled itself.
  if (process.sourceMapsEnabled || process.env.NODE_V8_COVERAGE) {
    require(main)
    return
  }
  const cache = new CodeCache(path.join(main, '..', '..', 'code-cache'), statSync(main).uid)
  const bundle = new Bundle(main, cache, commandOf(args))
  // The cache has only the functions that ran, so a run that fails or prints help would leave a poor one.
  if (cache.isOwnedByProcess && !args.includes('--help') && !args.includes('-h')) {
    subscribe('dledger:save-code-cache', () => bundle.save())
    process.once('exit', (code) => code === 0 && bundle.save())
  }
  bundle.load(main)
}

/** The chunks of one bundle, which lie in one directory. */
class Bundle {
  #directory
  #require
  #cache
  #prefix
  /** By path. */
  #modules = new Map()
  /** The loaded chunks, until they are saved. */
  #chunks = []

  constructor(main, cache, command) {
    this.#directory = path.dirname(main)
    this.#cache = cache
    const requirePackage = createRequire(main)
    const requireChunk = (id) =>
      id.startsWith('./') ? this.load(path.join(this.#directory, id)) : requirePackage(id)
    this.#require = Object.assign(requireChunk, { resolve: requirePackage.resolve })
    this.#prefix = `${process.version}-${process.arch}-${sizeOfNode()}-${command}`
  }

  /** Evaluates a chunk once, and returns its exports. */
  load(file) {
    const known = this.#modules.get(file)
    if (known !== undefined) return known.exports
    // Cached code cannot use `import()`, so scripts/bundle.mjs makes it call this function.
    const module = { exports: {}, importPackage: (name) => import(name) }
    this.#modules.set(file, module)
    try {
      const evaluate = this.#compile(file).runInThisContext()
      evaluate.call(module.exports, module.exports, this.#require, module, file, this.#directory)
    } catch (error) {
      this.#modules.delete(file)
      throw error
    }
    return module.exports
  }

  /**
   * Saves the chunks that were loaded under the current V8 flags, which the version tag covers. After one miss it saves
   * them all, because this run may have compiled more of the cached ones too.
   */
  save() {
    const tag = cachedDataVersionTag()
    const chunks = this.#chunks.filter(({ versionTag }) => versionTag === tag)
    this.#chunks = this.#chunks.filter(({ versionTag }) => versionTag !== tag)
    if (chunks.some(({ isMiss }) => isMiss)) this.#cache.write(chunks)
  }

  #compile(file) {
    const source = readFileSync(file)
    const text = `(function (exports, require, module, __filename, __dirname) {${source.toString()}\n})`
    const versionTag = cachedDataVersionTag()
    const name = `${this.#prefix}-${versionTag}-${path.basename(file, '.cjs')}`
    const sourceCrc = crc32(source)
    const cachedData = this.#cache.read(name, sourceCrc)
    const script = new Script(text, { filename: file, cachedData })
    this.#chunks.push({ name, sourceCrc, versionTag, script, isMiss: script.cachedDataRejected !== false })
    return script
  }
}

/** The size distinguishes the builds of one Node version, whose code V8 would not reject. */
function sizeOfNode() {
  try {
    return statSync(process.execPath).size
  } catch {
    return 0
  }
}

/** Each command has its own cache, so that none loads the code of the others. Lines that begin with an option share one. */
function commandOf([first = '']) {
  return /^[a-z][a-z-]{0,31}$/i.test(first) ? first : 'options'
}
