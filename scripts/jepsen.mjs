/** `npm run jepsen -- --time 60 --seed 7`: sets the project up and runs the chaos tests. */
import { ROOT, setUp, useCompileCache } from './setup.mjs'

setUp()
// Each run is a child process, which uses the cache too.
process.env.NODE_COMPILE_CACHE = useCompileCache()
process.chdir(ROOT)
// Runs in this process, so that signals reach the runner.
await import('../jepsen-like/main.ts')
