/** `topic extend`. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { parseList } from '../../base/text/human-input.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { durationMs } from '../options/duration-option.ts'
import { type ChangeOptions, DRY_RUN, reportChanges } from './changes-text.ts'
import { callCluster } from '../../ops/clients/cluster-client.ts'

const FENCE_MS_MAX = 600_000

interface ExtendOptions extends ChangeOptions {
  readonly all?: true
  readonly brokerGroups?: readonly string[]
  readonly fence?: number
}

/** Adds the verb to `topic`. */
export function addExtendCommand(topic: Command): void {
  withCommonOptions(topic.command('extend [NAME...]'))
    .description('spread topics over further broker groups')
    .option('--all', 'extend every topic')
    .option('--broker-groups <NAME,...>', 'groups to add (default: every active group)', groupList)
    .addOption(fenceOption())
    .option(...DRY_RUN)
    .action(extend)
}

/** `--fence`, in milliseconds. */
export function fenceOption(): Option {
  const help =
    'how long sends of moving ordered keys may be held back while consumers catch up (default: 30s)'
  return new Option('--fence <TIME>', help).argParser((text) => {
    const ms = durationMs(text)
    if (ms > 0 && ms <= FENCE_MS_MAX) return ms
    throw new InvalidArgumentError('give a duration from 1ms to 10m.')
  })
}

/** Parses a list of broker groups. */
export function groupList(text: string): string[] {
  const names = parseList(text)
  if (names.length === 0) throw new InvalidArgumentError('name at least one broker group.')
  return names
}

async function extend(topics: readonly string[], options: ExtendOptions): Promise<void> {
  const { all = false, brokerGroups = [], fence: fenceMs = 0, dryRun = false } = options
  if (!all && topics.length === 0) throw new UsageError('name the topics to extend, or give --all')
  if (all && topics.length > 0) throw new UsageError('name the topics or give --all, not both')
  const result = await callCluster(endpointsOf(options), 'ExtendTopics', {
    topics,
    all,
    brokerGroups,
    fenceMs,
    dryRun,
  })
  reportChanges(
    options,
    result,
    result.changes.length === 0 ? 'The groups have these topics already.' : 'Extended the topics.',
  )
}
