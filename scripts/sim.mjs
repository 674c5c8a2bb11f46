/** `npm run sim -- --seeds 200`: sets the project up, compiles the simulator and runs it (test/sim/runner/run.ts). */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { compileTool, ROOT, setUp } from './setup.mjs'

setUp()
compileTool(
  ['test/sim', 'test/tools/mutants'],
  ['src', 'harness', 'test/sim', 'test/tools/mutants', 'test/support', 'jepsen-like/builds'],
  'dist-sim',
)
const { main } = await import(pathToFileURL(join(ROOT, 'dist-sim', 'test', 'sim', 'runner', 'run.js')).href)
process.exitCode = await main(process.argv.slice(2))
