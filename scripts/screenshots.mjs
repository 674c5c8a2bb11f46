/** `npm run screenshots -- DIRECTORY`: saves every page of the console, on a demo cluster with live traffic. */
import { join, resolve } from 'node:path'
import { ROOT, runNode, setUp } from './setup.mjs'

const [directory, ...filters] = process.argv.slice(2)
if (directory === undefined || directory.startsWith('-')) {
  console.error('usage: npm run screenshots -- DIRECTORY [-t light|dark|chinese|narrow]')
  process.exit(64)
}
setUp()
process.exitCode = runNode(
  [
    join(ROOT, 'node_modules', 'vitest', 'vitest.mjs'),
    'run',
    'test/suites/browser/pages.test.ts',
    ...filters,
  ],
  { DLEDGER_SCREENSHOTS: resolve(process.env.INIT_CWD ?? '.', directory) },
)
