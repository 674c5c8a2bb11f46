/** `npm run bench -- NAME`: sets the project up and runs one benchmark. The measured members and clients are bundles. */
import { ROOT, setUp, useCompileCache } from './setup.mjs'

setUp()
// Child processes do not get the cache, because it would shorten the measured starts.
useCompileCache()
process.chdir(ROOT)
await import('../bench/main.ts')
