/** `npm run mutants`: sets the project up and runs the tests against deliberate bugs (test/tools/mutants/run.ts). */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { compileTool, ROOT, setUp } from './setup.mjs'

setUp()
compileTool(
  ['test/sim', 'test/tools/mutants'],
  ['src', 'harness', 'test/sim', 'test/tools/mutants', 'test/support', 'jepsen-like/builds'],
  'dist-sim',
)
const { main } = await import(
  pathToFileURL(join(ROOT, 'dist-sim', 'test', 'tools', 'mutants', 'run.js')).href
)
process.exitCode = await main(ROOT, process.argv.slice(2))
