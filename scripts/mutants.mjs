/** `npm run mutants`: installs the packages and runs the tests against deliberate bugs (test/tools/mutants/run.ts). */
import { install, ROOT, useCompileCache } from './setup.mjs'

install()
useCompileCache()
const { main } = await import('../test/tools/mutants/run.ts')
process.exitCode = await main(ROOT, process.argv.slice(2))
