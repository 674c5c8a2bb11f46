/** The program `dledger`: runs the servers. */
import { runProgram } from './run-program.ts'
import { serverProgram } from './server-program.ts'

await runProgram(await serverProgram(process.argv.slice(2)))
