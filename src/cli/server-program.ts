/** The commands of `dledger`. */
import { Command } from 'commander'
import { addBrokerCommand } from './server/broker-command.ts'
import { addNamesrvCommand } from './server/namesrv-command.ts'
import { PROGRAM_VERSION } from '../observe/version.ts'
import { serverCommand } from './program-path.ts'

const EXAMPLES = `Examples:
  dledger dev                  run a development cluster on this machine
  dledger broker -c n1.yaml    run one member of a broker group
  dledger namesrv -c ns.yaml   run a name server
`

/** `addTools` adds the commands that are listed before the servers. */
export function serverProgram(addTools?: (program: Command) => void): Command {
  const program = new Command(serverCommand())
    .description('Runs message brokers and name servers.')
    .version(PROGRAM_VERSION, '-V, --version', 'show the version')
    .addHelpText('before', EXAMPLES)

  addTools?.(program)
  addBrokerCommand(program)
  addNamesrvCommand(program)
  return program
}
