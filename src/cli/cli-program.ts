/** The commands of `dledger-cli`. */
import { Command } from 'commander'
import { PROGRAM_VERSION } from '../observe/version.ts'
import { MQADMIN_COMMANDS } from './classic/mqadmin-names.ts'
import { addCommands, type CommandTable } from './command-table.ts'
import { cliCommand } from '../ops/program-path.ts'
import { addSharedOptions } from './run-cli.ts'

const COMMANDS: CommandTable = [
  [['status'], async () => (await import('./status/status-command.ts')).addStatusCommand],
  [['events'], async () => (await import('./status/events-command.ts')).addEventsCommand],
  [['doctor'], async () => (await import('./doctor/doctor-command.ts')).addDoctorCommand],
  [['debug'], async () => (await import('./debug/debug-command.ts')).addDebugCommand],
  [['verify'], async () => (await import('./verify/verify-command.ts')).addVerifyCommand],
  [['drill'], async () => (await import('./drill/drill-command.ts')).addDrillCommand],
  [['bench'], async () => (await import('./bench/bench-command.ts')).addBenchCommand],
  [['topic'], async () => (await import('./topics/topic-command.ts')).addTopicCommand],
  [['group'], async () => (await import('./consumers/group-command.ts')).addGroupCommand],
  [
    ['subscription'],
    async () => (await import('./consumers/subscription-command.ts')).addSubscriptionCommand,
  ],
  [['offset'], async () => (await import('./consumers/offset-command.ts')).addOffsetCommand],
  [['dlq'], async () => (await import('./consumers/dlq-command.ts')).addDlqCommand],
  [['produce'], async () => (await import('./messages/produce-command.ts')).addProduceCommand],
  [['consume'], async () => (await import('./messages/consume-command.ts')).addConsumeCommand],
  [['message', 'trace'], async () => (await import('./messages/message-command.ts')).addMessageCommand],
  [['ledger'], async () => (await import('./ledger/ledger-command.ts')).addLedgerCommand],
  [['log'], async () => (await import('./topics/storage-commands.ts')).addLogCommand],
  [['snapshot'], async () => (await import('./backup/snapshot-command.ts')).addSnapshotCommand],
  [['member'], async () => (await import('./member/member-command.ts')).addMemberCommand],
  [['data'], async () => (await import('./data/data-command.ts')).addDataCommand],
  [['site'], async () => (await import('./site/site-command.ts')).addSiteCommand],
  [['cluster'], async () => (await import('./cluster/cluster-command.ts')).addClusterCommand],
  [['transaction'], async () => (await import('./messages/transaction-command.ts')).addTransactionCommand],
  [['config'], async () => (await import('./config/config-command.ts')).addConfigCommand],
  [['user'], async () => (await import('./access/user-command.ts')).addUserCommand],
  [['acl'], async () => (await import('./access/acl-command.ts')).addAclCommand],
  [['quota'], async () => (await import('./access/quota-command.ts')).addQuotaCommand],
  [['client'], async () => (await import('./protocols/client-command.ts')).addClientCommand],
  [['mqtt'], async () => (await import('./protocols/mqtt-command.ts')).addMqttCommand],
  [['amqp'], async () => (await import('./protocols/amqp-command.ts')).addAmqpCommand],
  [['context'], async () => (await import('./context/context-command.ts')).addContextCommand],
  [['import'], async () => (await import('./classic/import-command.ts')).addImportCommand],
  [['migrate'], async () => (await import('./migrate/migrate-command.ts')).addMigrateCommand],
  // `completion` describes all commands, so it is not loaded alone.
  [[], async () => (await import('./completion/completion-command.ts')).addCompletionCommand],
  [MQADMIN_COMMANDS, async () => (await import('./classic/mqadmin-commands.ts')).addMqadminCommands],
]

/** The program with the commands that `args` need; by default, with all. */
export async function cliProgram(args: readonly string[] = []): Promise<Command> {
  const program = new Command(cliCommand())
    .description('Administers a dledger cluster.')
    .version(PROGRAM_VERSION, '-V, --version', 'show the version')

  await addCommands(program, COMMANDS, args)
  addSharedOptions(program)
  return program
}
