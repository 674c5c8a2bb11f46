/** `npm run interop -- --language go --case push`: sets the project up, compiles the driver and runs it. */
import { compileTool, runNode, setUp } from './setup.mjs'

setUp()
const drivers = ['test/interop/driver', 'test/interop/classic/driver', 'test/interop/classic/failover']
compileTool(drivers, ['src', 'harness', 'jepsen-like', 'test/integration', ...drivers], 'dist-interop')
const driver = drivers[process.argv.includes('--failover') ? 2 : process.argv.includes('--classic') ? 1 : 0]
process.exitCode = runNode([`dist-interop/${driver}/main.js`, ...process.argv.slice(2)])
