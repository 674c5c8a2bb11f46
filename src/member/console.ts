/** Connects the web console to a member process: its settings, its files and the member that is currently open. */
import { fileURLToPath } from 'node:url'
import type { Clock, Logger } from '../base/ports.ts'
import type { BrokerConfig } from '../config/config.ts'
import { type ConsoleEntry, consoleEntry } from '../console/server/entry.ts'
import type { ConsoleOptions } from '../console/server/options.ts'
import { PROGRAM_VERSION } from '../observe/version.ts'
import { ownHostNames } from '../config/host-names.ts'
import type { AccessSetup } from './access.ts'
import type { MemberTls } from './own-certificate.ts'

/** The relative path is the same from `src/member` and from the bundles in `dist/cli`. */
const FILES_DIRECTORY = fileURLToPath(new URL('../../dist/console/browser', import.meta.url))

/** The parts of a member process that survive a reopening of the member. */
export interface ProcessParts {
  readonly config: BrokerConfig
  readonly tls: MemberTls
  readonly access: AccessSetup
  readonly clock: Clock
  readonly logger: Logger
}

/** `undefined` if the console is disabled. */
export function openConsole(
  { config, tls, access, clock, logger }: ProcessParts,
  backend: ConsoleOptions['backend'],
): ConsoleEntry | undefined {
  if (config.console?.enabled === false) return undefined
  const hosts = ownHostNames(config)
  return consoleEntry({
    policy: () => ({
      isEnforcing: access.settings.mode === 'enforce',
      requiresTls: tls.mode !== 'optional',
      hosts,
    }),
    backend,
    identity: { cluster: config.cluster, group: config.group, member: config.id, version: PROGRAM_VERSION },
    filesDirectory: FILES_DIRECTORY,
    clock,
    logger: logger.child({ part: 'console' }),
  })
}
