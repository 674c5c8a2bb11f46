/** The program `dledger`: runs the servers. */
import { runProgram } from './run-program.ts'
import { serverProgram } from './server-program.ts'

// A server would keep the code of the other commands in memory for as long as it runs.
const isServer = process.argv[2] === 'broker' || process.argv[2] === 'namesrv'
const tools = isServer ? undefined : await import('./tool-commands.ts')
await runProgram(serverProgram(tools?.addToolCommands))
