/**
 * `npm test`: sets the project up and runs the quick projects of vitest.config.ts. With arguments
 * (`npm test -- test/cli`) it runs the tests that they name, slow ones included, but none with real processes.
 */
import { join } from 'node:path'
import { ROOT, runNode, setUp } from './setup.mjs'

setUp()
const args = process.argv.slice(2)
const linux = process.platform === 'linux' ? ['linux'] : []
const others = args.length === 0 ? ['smoke'] : ['slow', 'fuzz', ...linux]
const projects = ['unit', 'isolated', ...others].map((name) => `--project=${name}`)
process.exitCode = runNode([join(ROOT, 'node_modules', 'vitest', 'vitest.mjs'), 'run', ...projects, ...args])
