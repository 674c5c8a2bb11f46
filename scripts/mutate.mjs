/**
 * `npm run mutate`: sets the project up and runs the tests against a sample of generated bugs (test/tools/mutate/run.ts).
 *
 * The project does not use StrykerJS. Its version 9 cannot check types with TypeScript 7, cannot
 * draw a sample, and adds 158 packages. The cost is that test/tools/mutate/worker.ts depends on two internals of vitest.
 */
import { setUp, useCompileCache } from './setup.mjs'

setUp()
useCompileCache()
const { main } = await import('../test/tools/mutate/run.ts')
// A test process that was killed can leave handles of vitest open.
process.exit(await main(process.argv.slice(2)))
