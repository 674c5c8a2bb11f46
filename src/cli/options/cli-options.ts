/** Options that every command of `dledger-cli` takes, and the members that they name. */
import { type Command, Option } from 'commander'
import { CONFIG_DEFAULTS } from '../../config/config.ts'
import {
  discoverMembers,
  membersThrough,
  PROBES_MS_MAX,
  type Probe,
  probeMember,
  responsiveFirst,
} from '../../ops/clients/member-discovery.ts'
import { type Endpoints, resolveEndpoints, resolveNameServers } from './endpoints.ts'

export interface CommonOptions {
  readonly endpoints?: string
  readonly json?: true
  /** `--timeout` in milliseconds. */
  readonly timeout?: number
  /** Not a flag: `runCli` sets it to the result of `locateMembers` before the action runs. */
  readonly addresses?: readonly string[]
}

/** The options of a command that asks before it changes something. */
export interface ConfirmedOptions extends CommonOptions {
  readonly dryRun?: true
  readonly yes?: true
}

/** What `locateMembers` reads. */
export interface LocateOptions extends CommonOptions {
  readonly namesrv?: string
  readonly brokerGroup?: string
  readonly stale?: true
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

/** Adds `--namesrv` and `--broker-group`. Call it last: `-n` is left to a command that uses it already. */
export function addNameServerOptions(command: Command): void {
  const isTaken = (flag: string): boolean =>
    command.options.some(({ short, long }) => short === flag || long === flag)
  if (!isTaken('--namesrv')) {
    const flags = `${isTaken('-n') ? '' : '-n, '}--namesrv <HOST:PORT;...>`
    const option = new Option(flags, 'find the members through these name servers (default: NAMESRV_ADDR)')
    command.addOption(option.conflicts(['endpoints', 'endpoint']))
  }
  command.option(
    '--broker-group <NAME>',
    'broker group to contact, found through the name servers or any member of its cluster',
  )
}

/** The addresses that the options, the environment or the development cluster name. */
export function endpointsOf(options: CommonOptions): Endpoints {
  const endpoints = resolveEndpoints(options.endpoints, process.env, process.cwd())
  if (options.addresses === undefined) return endpoints
  return { addresses: options.addresses, given: endpoints.given || nameServersOf(options) !== undefined }
}

/** The name servers through which the members are found, or `undefined` if the members are named directly. */
export function nameServersOf(options: LocateOptions): readonly string[] | undefined {
  return resolveNameServers(options, process.env, process.cwd())
}

/**
 * The members to contact, with one that answers first. `anyGroup`: every group of a cluster can serve the command. Uses
 * a third of `--timeout` at most for each round of probes.
 */
export async function locateMembers(options: LocateOptions, anyGroup = false): Promise<readonly string[]> {
  const nameServers = nameServersOf(options)
  const addresses =
    nameServers === undefined
      ? endpointsOf(options).addresses
      : await discoverMembers(nameServers, options.brokerGroup, anyGroup)
  const budgetMs = Math.min(PROBES_MS_MAX, (options.timeout ?? Number.POSITIVE_INFINITY) / 3)
  const probe = options.stale === true ? probeForStaleRead : probeMember
  const ordered = await responsiveFirst(addresses, budgetMs, probe)
  if (nameServers !== undefined || options.brokerGroup === undefined) return ordered
  return responsiveFirst(await membersThrough(ordered, options.brokerGroup), budgetMs, probe)
}

/** A stale read needs no leader. */
const probeForStaleRead: Probe = async (address, signal) =>
  (await probeMember(address, signal)) === 'silent' ? 'silent' : 'serving'
