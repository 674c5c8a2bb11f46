/** `npm run interop -- --language go --case push`: sets the project up, compiles the driver and runs it. */
import { join } from 'node:path'
import { compileTool, ROOT, runNode, setUp } from './setup.mjs'

setUp()
compileTool(['test/interop/driver'], ['src', 'test/integration', 'test/interop/driver'], 'dist-interop')
const env = { DLEDGER_PROGRAM: join(ROOT, 'bin', 'dledger.cjs') }
process.exitCode = runNode(['dist-interop/test/interop/driver/main.js', ...process.argv.slice(2)], env)
