/** `namesrv`: runs one name server until it is told to stop. */
import type { Command } from 'commander'
import { RealClock } from '../../store/real-clock.ts'
import { loadNamesrvConfig, namesrvConfigText, parseNamesrvConfig } from '../../config/config-file.ts'
import { runServer } from './server-process.ts'
import { say } from '../output/terminal.ts'

const EXAMPLES = `Examples:
  node bin/dledger.cjs namesrv   listen on 127.0.0.1:9876
  node bin/dledger.cjs namesrv -c namesrv.yaml
  node bin/dledger.cjs namesrv -c namesrv.yaml --print-config
`
const CLOSE_GRACE_MS = 1_000

interface NamesrvOptions {
  readonly config?: string
  readonly printConfig?: true
}

/** Adds the command. */
export function addNamesrvCommand(program: Command): void {
  program
    .command('namesrv')
    .description('run a name server')
    .option('-c, --config <FILE>', 'YAML configuration file')
    .option('--print-config', 'print the effective configuration and exit')
    .addHelpText('before', EXAMPLES)
    .action(runNamesrv)
}

async function runNamesrv(options: NamesrvOptions): Promise<void> {
  const config =
    options.config === undefined ? parseNamesrvConfig('', 'namesrv.yaml') : loadNamesrvConfig(options.config)
  if (options.printConfig === true) {
    say(namesrvConfigText(config).trimEnd())
    return
  }
  // Loaded only here: the other commands start faster without them.
  const { openLogger } = await import('../../observe/logger.ts')
  const { startNameServer } = await import('../../namesrv/server.ts')
  const fields = { node: 'namesrv' }
  const { logger, flush } = openLogger({ level: config.logLevel, file: config.logFile, fields })
  const clock = new RealClock()
  await runServer(logger, flush, async () => {
    const server = await startNameServer(config, { clock, logger })
    return { close: () => server.close(CLOSE_GRACE_MS) }
  })
}
