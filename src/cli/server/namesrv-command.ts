/** `namesrv`: runs one name server until it is told to stop. */
import type { Command } from 'commander'
import { onDefect } from '../../base/health/defects.ts'
import { DefectLog } from '../../observe/defect-log.ts'
import { RealClock } from '../../store/real-clock.ts'
import type { NamesrvConfig } from '../../config/config.ts'
import { secretFileWarnings } from '../../config/config-checks.ts'
import { type Loaded, namesrvConfigText, resolveNamesrvConfig } from '../../config/config-file.ts'
import { configKeys } from '../../config/config-keys.ts'
import { namesrvSchema } from '../../config/config-schema.ts'
import { configTextReader } from '../../config/config-text.ts'
import { certificateOrigin } from '../../namesrv/security.ts'
import { checkTlsFiles, readTlsFiles } from '../../rpc/tls/tls-material.ts'
import { logWarnings, printWarnings } from './config-warnings.ts'
import { Reloader } from './reloader.ts'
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
  const read = options.config === undefined ? (): string => '' : configTextReader(options.config)
  const load = (): Loaded<NamesrvConfig> => {
    const loaded = resolveNamesrvConfig(read(), options.config ?? 'namesrv.yaml', { env: process.env })
    return { ...loaded, warnings: [...loaded.warnings, ...secretFileWarnings(loaded.config)] }
  }
  const started = load()
  const { config } = started
  if (options.printConfig === true) {
    say(namesrvConfigText(config).trimEnd())
    printWarnings(started.warnings)
    const origin = certificateOrigin(config)
    if (origin !== undefined) await checkTlsFiles(await readTlsFiles(origin.paths), origin.use, Date.now())
    return
  }
  // Loaded only here: the other commands start faster without them.
  const { openLogger } = await import('../../observe/logger.ts')
  const { startNameServer } = await import('../../namesrv/server.ts')
  const { nameFrontEnd } = await import('../../frontends/classic/names/name-front-end.ts')
  const fields = { node: 'namesrv' }
  const log = openLogger({ level: config.logLevel, file: config.logFile, fields })
  const { logger } = log
  logWarnings(started.warnings, logger, config.logFile)
  const clock = new RealClock()
  const reloader = new Reloader({ log, keys: configKeys(namesrvSchema), started, load })
  onDefect(new DefectLog(clock, log.logger).record)
  await runServer(log, reloader, async () => {
    const server = await startNameServer(config, { clock, logger, remoting: nameFrontEnd })
    await reloader.add((next) => server.prepareReload(next))
    return { facts: { listen: config.listen }, close: () => server.close(CLOSE_GRACE_MS) }
  })
}
