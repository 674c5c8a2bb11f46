/** `npm run interop -- --language go --case push`: sets the project up and runs a driver. */
import { runNode, setUp, useCompileCache } from './setup.mjs'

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
const driver = Object.entries(DRIVERS).find(([flag]) => process.argv.includes(flag))?.[1] ?? DEFAULT_DRIVER
const variables = { NODE_COMPILE_CACHE: useCompileCache() }
process.exitCode = runNode([`${driver}/main.ts`, ...process.argv.slice(2)], variables)
