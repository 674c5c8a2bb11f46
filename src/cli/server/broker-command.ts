/** `broker -c FILE`: runs one member of a broker group until it is told to stop. */
import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { storedIdentity } from '../../config/broker-conf-group.ts'
import { processUser } from '../../store/file-owners.ts'
import { refuseMissingDisks } from '../../store/missing-disks.ts'
import { createPrivateFiles } from '../../store/private-files.ts'
import { detectMemoryLimit } from '../../store/memory-limit.ts'
import { planMemory } from '../../base/memory/memory-plan.ts'
import { RealClock } from '../../store/real-clock.ts'
import { BrokerError } from '../../base/errors.ts'
import {
  certificateFaults,
  configWarnings,
  memoryWarnings,
  secretFileWarnings,
} from '../../config/config-checks.ts'
import { brokerConfigText, type LoadedBroker, resolveBrokerConfig } from '../../config/config-file.ts'
import { configKeys, withValueAt } from '../../config/config-keys.ts'
import { brokerSchema } from '../../config/config-schema.ts'
import { configTextReader } from '../../config/config-text.ts'
import { consoleUrl } from '../../config/console-url.ts'
import { readCredentialsFile } from '../../config/credentials-file.ts'
import type { MemberEvents } from '../../member/assemble.ts'
import type { Environment } from '../../config/environment.ts'
import type { startMember } from '../../member/start-member.ts'
import { checkTlsFiles, readTlsFiles } from '../../rpc/tls/tls-material.ts'
import { logWarnings, printWarnings } from './config-warnings.ts'
import { withImplicitFounding } from './implicit-founding.ts'
import { Reloader } from './reloader.ts'
import { type PreparedServer, runServer, type ServerHost, tellParent } from './server-process.ts'
import { ownershipFault } from '../../ops/member/member-user.ts'
import { say } from '../output/terminal.ts'
import { checkRevocationList } from '../../rpc/tls/revocation-list.ts'

const EXAMPLES = `Examples:
  node bin/dledger.cjs broker -c n1.yaml
  node bin/dledger.cjs broker -c broker.conf -n 'ns1:9876;ns2:9876'
  node bin/dledger.cjs broker -c n1.yaml --print-config   validate and print the configuration
`

interface BrokerOptions {
  readonly config: string
  readonly nameServers?: string
  readonly printConfig?: true
}

/** Adds the command. */
export function addBrokerCommand(program: Command): void {
  program
    .command('broker')
    .description('run one member of a broker group')
    .requiredOption(
      '-c, --config <FILE>',
      'YAML configuration file, or a RocketMQ broker.conf in DLedger mode',
    )
    .option(
      '-n, --name-servers <LIST>',
      'name servers, separated by ; or , (default: the file, then NAMESRV_ADDR)',
    )
    .option('--print-config', 'print the effective configuration and exit')
    .addHelpText('before', EXAMPLES)
    .action(runBroker)
}

async function runBroker(options: BrokerOptions): Promise<void> {
  if (options.printConfig === true)
    return printConfig(configLoader(options, process.env, detectMemoryLimit())())
  const { log, reloader, start } = await prepareBroker(options, { env: process.env, tell: tellParent })
  await runServer(log, reloader, start)
}

function configLoader(
  { config: file, nameServers }: BrokerOptions,
  env: Environment,
  memoryLimitBytes: number | undefined,
): () => LoadedBroker {
  const read = configTextReader(file)
  return () => {
    const loaded = resolveBrokerConfig(read(), file, { env, nameServers, memoryLimitBytes })
    return {
      ...loaded,
      warnings: [
        ...loaded.warnings,
        ...configWarnings(loaded.config),
        ...secretFileWarnings(loaded.config),
        ...memoryWarnings(loaded.config, memoryLimitBytes),
      ],
    }
  }
}

/** Throws CONFIG_INVALID or FOLDER_REFUSED. */
export async function prepareBroker(
  options: BrokerOptions,
  host: ServerHost & { readonly startMember?: typeof startMember },
): Promise<PreparedServer> {
  createPrivateFiles()
  const memoryLimitBytes = detectMemoryLimit()
  const load = configLoader(options, host.env, memoryLimitBytes)
  const started = load()
  const config = started.isBrokerConf
    ? withImplicitFounding(started.config, started.fallbackGroup, started.isSingleMaster)
    : started.config
  // Loaded only here: the other commands start faster without them.
  const openLogger = host.openLogger ?? (await import('../../observe/logger.ts')).openLogger
  const openMember = host.startMember ?? (await import('../../member/start-member.ts')).startMember
  const { AccessSetup } = await import('../../member/access.ts')
  const { MemberTls } = await import('../../member/own-certificate.ts')
  const fields = { node: config.id, group: config.group }
  const log = openLogger({ level: config.logLevel, file: config.logFile, fields })
  const { logger } = log
  logWarnings(started.warnings, logger, config.logFile)
  if (started.config.bootstrap !== undefined) {
    const remedy =
      'remove "bootstrap" from the configuration once the group runs; found new groups with "member init" (docs/operating/recovery.md)'
    logger.warn({ remedy }, 'bootstrap can found an empty group after data loss')
  } else if (config.bootstrap !== undefined) {
    logger.info(
      { clusterId: config.bootstrap },
      'the data directory is empty; a new group is founded once all members run',
    )
  }
  const plan = planMemory(config.memory?.limitBytes)
  if (Number.isFinite(plan.limitBytes)) {
    const source = plan.limitBytes === memoryLimitBytes ? 'cgroup' : 'configuration'
    logger.info({ source, ...plan, clientBytes: config.clients.memoryBytes }, 'sized for the memory limit')
  }
  const clock = new RealClock()
  if (started.isSingleMaster && storedIdentity(config.dataFolder) === undefined) {
    const { confirmNoGroup } = await import('./single-founding.ts')
    const { NameServerClients } = await import('../../namesrv/client.ts')
    const clients = new NameServerClients()
    await confirmNoGroup(config, clients, clock, logger).finally(() => clients.close())
  }
  // A group that has taken its dLegerGroup as its name since the start needs no restart for that.
  const reload = (): LoadedBroker => {
    const next = load()
    if (next.config.group !== started.fallbackGroup) return next
    return { ...next, values: withValueAt(next.values, ['group'], config.group) }
  }
  const reloader = new Reloader({ log, keys: configKeys(brokerSchema), started, load: reload })
  const start: PreparedServer['start'] = async (failed) => {
    await refuseMissingDisks(config.dataFolder)
    const fault = ownershipFault(config.dataFolder, processUser())
    if (fault !== undefined) {
      logger.error(
        { error: fault.message, remedy: fault.advice },
        'the data directory has files of another user',
      )
    }
    const access = new AccessSetup(config, clock, logger)
    const tls = await MemberTls.open(config, clock, logger)
    const events: Omit<MemberEvents, 'snapshotReceived' | 'groupNameDisputed' | 'refusalEnded'> = {
      roleChanged: ({ role, term, leader }) => host.tell({ type: 'role', role, term, leaderId: leader }),
      setLogLevel: log.setLevel,
      effectiveConfig: () => reloader.effectiveValues(),
      failed,
    }
    const member = await openMember(config, clock, logger, events, tls, access)
    await reloader.add((next) => access.prepareReload(next))
    await reloader.add((next) => tls.prepare(next))
    await reloader.add((next) => () => member.setNameServers(next.nameServers))
    const own = config.members.find(({ id }) => id === config.id)
    const facts = {
      listen: config.listen,
      advertised: { client: own?.client, peer: own?.peer },
      ...(config.remoting === undefined ? {} : { remoting: config.remoting.listen }),
      console: consoleUrl(config),
      nameServers: config.nameServers,
      data: config.dataFolder,
    }
    return {
      facts,
      drain: (hurry) => member.drain(hurry),
      dropCaches: () => member.dropCaches(),
      close: () => tls.close().then(() => member.close()),
    }
  }
  return { log, reloader, start }
}

/** Throws CONFIG_INVALID, after printing, when the member could not start on this machine. */
async function printConfig({ config, warnings }: LoadedBroker): Promise<void> {
  say(brokerConfigText(config).trimEnd())
  printWarnings(warnings)
  const faults = certificateFaults(config)
  if (faults.length > 0) throw new BrokerError('CONFIG_INVALID', faults.join('\n'))
  const { firstUserFile, recoveryUserFile } = config.auth
  // The first user's file may be deleted once the group has stored that user.
  if (firstUserFile !== undefined && existsSync(firstUserFile)) readCredentialsFile(firstUserFile)
  if (recoveryUserFile !== undefined) readCredentialsFile(recoveryUserFile)
  const { originOf } = await import('../../member/own-certificate.ts')
  const { paths, use, generate } = originOf(config)
  if (generate === undefined) await checkTlsFiles(await readTlsFiles(paths), use, Date.now())
  await checkRevocationList(config.tls)
}
