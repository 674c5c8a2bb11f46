/** `npm run sim -- --seeds 200`: installs the packages and runs the simulator (test/sim/runner/run.ts). */
import { install, useCompileCache } from './setup.mjs'

install()
// The worker processes use the cache too.
process.env.NODE_COMPILE_CACHE = useCompileCache()
const { main } = await import('../test/sim/runner/run.ts')
process.exitCode = await main(process.argv.slice(2))
