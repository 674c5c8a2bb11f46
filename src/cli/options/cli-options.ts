/** Options that every command of `dledger-cli` takes. */
import type { Command } from 'commander'
import { CONFIG_DEFAULTS } from '../../config/config.ts'
import { type Endpoints, resolveEndpoints } from './endpoints.ts'

export interface CommonOptions {
  readonly endpoints?: string
  readonly json?: true
}

/** Adds the common options to a command. */
export function withCommonOptions(command: Command): Command {
  return command
    .option(
      '-e, --endpoints <HOST:PORT,...>',
      `members to contact (default: DLEDGER_ENDPOINTS, or the development cluster on port ${CONFIG_DEFAULTS.clientPort})`,
    )
    .option('--json', 'print the result as JSON')
}

/** The addresses that the options, the environment or the development cluster name. */
export function endpointsOf(options: CommonOptions): Endpoints {
  return resolveEndpoints(options.endpoints, process.env, process.cwd())
}
