/**
 * Lets a bundler copy a part of the build from the previous build, if none of the files that the part was made from has
 * changed. A build records the inputs and outputs of each part in `.parts/NAME.json`.
 */
import { cpSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { BUILD_SETTINGS, hashOf, ROOT } from './setup.mjs'

/** The directory to fill, which is a bundler's first argument. */
export const DIST = resolve(process.argv[2] ?? 'dist')
/** The directory of the previous build, which is its optional second argument. */
const PREVIOUS = process.argv[3]

/**
 * Copies the part `name`, or else calls `make` with a new `Part`. Returns the library modules in the part's bundles.
 * @param {string} name
 * @param {(part: Part) => unknown} make
 * @param {string[]} [knownInputs] Files whose mere addition outdates the part.
 * @returns {Promise<string[]>}
 */
export async function buildPart(name, make, knownInputs = []) {
  const file = join('.parts', `${name}.json`)
  const common = [...BUILD_SETTINGS, ...knownInputs]
  let record = reuse(file, common)
  const part = new Part()
  if (record === undefined) {
    await make(part)
    record = part.record(common)
  }
  part.write(file, JSON.stringify(record))
  return record.libraries.map((path) => join(ROOT, path))
}

/** Copies the outputs of a part that is up to date, and returns its record. */
function reuse(file, common) {
  if (PREVIOUS === undefined) return undefined
  try {
    const record = JSON.parse(readFileSync(join(PREVIOUS, file), 'utf8'))
    if (record.hash !== hashOf([...common, ...record.inputs])) return undefined
    for (const path of record.outputs) cpSync(join(PREVIOUS, path), join(DIST, path))
    return record
  } catch (error) {
    // The record is missing or damaged, a file was deleted, or another process is replacing the previous build.
    if (error.code === 'ENOENT' || error instanceof SyntaxError) return undefined
    throw error
  }
}

/** Collects the files that a part reads and writes. Outputs are relative to `DIST`. */
class Part {
  #inputs = new Set()
  #outputs = new Set()
  #libraries = new Set()

  /** A rolldown plugin that records all modules, because one that leaves no code can still supply a constant. */
  get plugin() {
    const inputs = this.#inputs
    return {
      name: 'part',
      buildEnd() {
        for (const id of this.getModuleIds()) if (isAbsolute(id) && !isLibrary(id)) inputs.add(id)
      },
    }
  }

  read(file) {
    this.#inputs.add(file)
    return readFileSync(file, 'utf8')
  }

  write(path, content) {
    mkdirSync(dirname(join(DIST, path)), { recursive: true })
    writeFileSync(join(DIST, path), content)
    this.#outputs.add(path)
  }

  /** Records the files that rolldown has written to `directory`. */
  addBundle(directory, output) {
    for (const { fileName, moduleIds = [] } of output) {
      this.#outputs.add(join(directory, fileName))
      for (const id of moduleIds.filter(isLibrary)) this.#libraries.add(id)
    }
  }

  get libraries() {
    return [...this.#libraries]
  }

  record(common) {
    const inputs = [...this.#inputs].map(fromRoot)
    const files = [...common, ...inputs]
    const hash = hashOf(files)
    // The part may have the former text of a file that was saved during the build.
    const isSettled = files.every((file) => statSync(join(ROOT, file)).mtimeMs < performance.timeOrigin)
    return {
      hash: isSettled ? hash : '',
      inputs,
      outputs: [...this.#outputs],
      libraries: this.libraries.map(fromRoot),
    }
  }
}

function isLibrary(id) {
  return isAbsolute(id) && /(?:^|[/\\])node_modules[/\\]/.test(fromRoot(id))
}

function fromRoot(file) {
  return relative(ROOT, file)
}
