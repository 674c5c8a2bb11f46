/** The commands of `dledger`. */
import { Command } from 'commander'
import { PROGRAM_VERSION } from '../observe/version.ts'
import { addCommands, type CommandTable } from './command-table.ts'
import { serverCommand } from '../ops/program-path.ts'

const COMMANDS: CommandTable = [
  [['dev'], async () => (await import('./dev/dev-command.ts')).addDevCommand],
  [['init'], async () => (await import('./init/init-command.ts')).addInitCommand],
  [['deploy'], async () => (await import('./deploy/deploy-command.ts')).addDeployCommand],
  [['pull'], async () => (await import('./deploy/pull-command.ts')).addPullCommand],
  [['restore'], async () => (await import('./deploy/restore-command.ts')).addRestoreCommand],
  [['cert'], async () => (await import('./cert/cert-command.ts')).addCertCommand],
  [['broker'], async () => (await import('./server/broker-command.ts')).addBrokerCommand],
  [['namesrv'], async () => (await import('./server/namesrv-command.ts')).addNamesrvCommand],
]

/** The program with the commands that `args` need; by default, with all. */
export async function serverProgram(args: readonly string[] = []): Promise<Command> {
  const program = new Command(serverCommand())
    .description('Runs message brokers and name servers.')
    .version(PROGRAM_VERSION, '-V, --version', 'show the version')

  await addCommands(program, COMMANDS, args)
  return program
}
