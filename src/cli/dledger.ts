/** The program `dledger`: runs the servers. */
import { MEMBER_ENTRY } from '../ops/dev/dev-server.ts'
import { failIfUnsettled, runProgram } from './run-program.ts'
import { serverProgram } from './server-program.ts'

// A warning that cannot be written must not end a server.
process.stderr.on('error', () => {})
const isDevMember = process.argv[2] === MEMBER_ENTRY && process.connected
const program = isDevMember
  ? import('./dev/member-program.ts').then(({ memberProgram }) => memberProgram())
  : serverProgram(process.argv.slice(2))
void failIfUnsettled(program.then((loaded) => runProgram(loaded, serverProgram)))
