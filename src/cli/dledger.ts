/** The program `dledger`: runs the servers. */
import { Command } from 'commander'
import { addBrokerCommand } from './server/broker-command.ts'
import { addDevCommand } from './dev/dev-command.ts'
import { addNamesrvCommand } from './server/namesrv-command.ts'
import { runProgram } from './run-program.ts'
import { PROGRAM_VERSION } from '../observe/version.ts'

const EXAMPLES = `Examples:
  npm start                                 run a development cluster on this machine
  node bin/dledger.cjs broker -c n1.yaml    run one member of a broker group
  node bin/dledger.cjs namesrv -c ns.yaml   run a name server
`

const program = new Command('node bin/dledger.cjs')
  .description('Runs message brokers and name servers.')
  .version(PROGRAM_VERSION, '-V, --version', 'show the version')
  .addHelpText('before', EXAMPLES)

addDevCommand(program)
addBrokerCommand(program)
addNamesrvCommand(program)

await runProgram(program)
