/** `npm run interop -- --language go --case push`: sets the project up, compiles the driver and runs it. */
import { join } from 'node:path'
import { compileTool, ROOT, runNode, setUp } from './setup.mjs'

setUp()
const drivers = ['test/interop/driver', 'test/interop/classic/driver']
compileTool(drivers, ['src', 'bench', 'jepsen-like', 'test/integration', ...drivers], 'dist-interop')
const driver = drivers[process.argv.includes('--classic') ? 1 : 0]
const env = { DLEDGER_PROGRAM: join(ROOT, 'bin', 'dledger.cjs') }
process.exitCode = runNode([`dist-interop/${driver}/main.js`, ...process.argv.slice(2)], env)
