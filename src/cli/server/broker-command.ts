/** `broker -c FILE`: runs one member of a broker group until it is told to stop. */
import type { Command } from 'commander'
import { RealClock } from '../../store/real-clock.ts'
import { brokerConfigText, loadBrokerConfig } from '../../config/config-file.ts'
import { runServer, tellParent } from './server-process.ts'
import { say } from '../output/terminal.ts'

const EXAMPLES = `Examples:
  node bin/dledger.cjs broker -c n1.yaml
  node bin/dledger.cjs broker -c n1.yaml --print-config   validate and print the configuration
`

interface BrokerOptions {
  readonly config: string
  readonly printConfig?: true
}

/** Adds the command. */
export function addBrokerCommand(program: Command): void {
  program
    .command('broker')
    .description('run one member of a broker group')
    .requiredOption('-c, --config <FILE>', 'YAML configuration file')
    .option('--print-config', 'print the effective configuration and exit')
    .addHelpText('before', EXAMPLES)
    .action(runBroker)
}

async function runBroker(options: BrokerOptions): Promise<void> {
  const config = loadBrokerConfig(options.config)
  if (options.printConfig === true) {
    say(brokerConfigText(config).trimEnd())
    return
  }
  // Loaded only here: the other commands start faster without them.
  const { openLogger } = await import('../../observe/logger.ts')
  const { startMember } = await import('../../member/start-member.ts')
  const fields = { node: config.id, group: config.group }
  const { logger, flush, setLevel } = openLogger({ level: config.logLevel, file: config.logFile, fields })
  if (config.bootstrap !== undefined) {
    const remedy =
      'remove "bootstrap" from the configuration once the group runs; found new groups with "member init" (docs/operating/recovery.md)'
    logger.warn({ remedy }, 'bootstrap can found an empty group after data loss')
  }
  const clock = new RealClock()
  await runServer(logger, flush, (failed) =>
    startMember(config, clock, logger, {
      roleChanged: ({ role, term, leader }) => tellParent({ type: 'role', role, term, leaderId: leader }),
      setLogLevel: setLevel,
      failed,
    }),
  )
}
