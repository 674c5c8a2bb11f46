/** The program `dledger`: runs the servers. */
import { MEMBER_ENTRY } from '../ops/dev/dev-server.ts'
import { runProgram } from './run-program.ts'
import { serverProgram } from './server-program.ts'

// A warning that cannot be written must not end a server.
process.stderr.on('error', () => {})
const isDevMember = process.argv[2] === MEMBER_ENTRY && process.connected
await runProgram(
  isDevMember
    ? (await import('./dev/member-program.ts')).memberProgram()
    : await serverProgram(process.argv.slice(2)),
)
