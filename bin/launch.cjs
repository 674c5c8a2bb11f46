/** The launcher of both binaries. It reports an unsupported Node or a missing build, or else loads the entry point. */
'use strict'

const { existsSync, writeSync } = require('node:fs')
const path = require('node:path')
const { nodeFault } = require('./node-version.cjs')

const CONFIG_CODE = 78
const ROOT = path.join(__dirname, '..')

module.exports = function launch(program, options) {
  const main = path.join(ROOT, 'dist', 'cli', `${program}.cjs`)
  const fault = nodeFault() || (existsSync(main) ? '' : buildFault(program))
  if (fault !== '') {
    console.error(fault)
    process.exitCode = CONFIG_CODE
    return
  }
  if (printedVersion()) return
  if (options.usesCodeCache) require('./run-bundle.cjs')(main, process.argv.slice(2))
  else require(main)
}

/** Answers a lone `--version` without loading the program. If the write fails, the program repeats and reports it. */
function printedVersion() {
  if (process.argv.length !== 3 || !['--version', '-V'].includes(process.argv[2])) return false
  try {
    return writeSync(1, `${require('../package.json').version}\n`) > 0
  } catch {
    return false
  }
}

/** A checkout can be built, but an installed package has no sources and must be packed again. */
function buildFault(program) {
  if (existsSync(path.join(ROOT, 'scripts', 'build.mjs'))) {
    return `${program} is not built yet: run "npm run build" in ${ROOT}`
  }
  return (
    `${program} was installed without its compiled code, because npm did not run the "prepare" script (ignore-scripts). ` +
    'In a clone of the repository, run "npm run build" and "npm pack", then install that tarball, which needs no scripts.'
  )
}
