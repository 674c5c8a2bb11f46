/** The program `dledger`: runs the servers. */
import { runProgram } from './run-program.ts'
import { serverProgram } from './server-program.ts'

// A warning that cannot be written must not end a server.
process.stderr.on('error', () => {})
await runProgram(await serverProgram(process.argv.slice(2)))
