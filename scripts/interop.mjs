/** `npm run interop -- --language go --case push`: sets the project up, compiles the driver and runs it. */
import { compileTool, runNode, setUp } from './setup.mjs'

setUp()
const DEFAULT_DRIVER = 'test/suites/interop/driver'
/** The first whose flag is given runs. */
const DRIVERS = {
  '--failover': 'test/suites/interop/classic/failover',
  '--deployed': 'test/suites/interop/deployed',
  '--classic': 'test/suites/interop/classic/driver',
  '--mqtt': 'test/suites/interop/mqtt/driver',
  '--jms': 'test/suites/interop/jms/driver',
}
const drivers = [DEFAULT_DRIVER, ...Object.values(DRIVERS)]
compileTool(drivers, ['src', 'harness', 'jepsen-like', 'test/suites/integration', ...drivers], 'dist-interop')
const driver = Object.entries(DRIVERS).find(([flag]) => process.argv.includes(flag))?.[1] ?? DEFAULT_DRIVER
process.exitCode = runNode([`dist-interop/${driver}/main.js`, ...process.argv.slice(2)])
