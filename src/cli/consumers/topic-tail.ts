/** `topic tail`: prints the messages of a topic as they arrive. */
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import type { Command } from 'commander'
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { QueryCalls, StoredMessage } from '../../rpc/generated/query-types.ts'
import { withAdmin, withTopicHint } from '../clients/admin-calls.ts'
import { scopeOf } from '../clients/cluster-scope.ts'
import { openFailoverClient } from '../../ops/clients/connections.ts'
import { bodyLine, messageJson, placeText, timeText } from '../clients/query-client.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { firstTimeMs, type GroupStart, parseStart } from '../options/time-option.ts'
import { whole } from '../options/whole-option.ts'
import { countText } from '../../ops/format.ts'
import { dim, escapeCell, note, writeText } from '../output/terminal.ts'
import { type Poll, TopicFollower } from './topic-follower.ts'

const POLL_MS = 250
const CALL = { timeoutMs: 15_000 }
const TRANSIENT: readonly ErrorCode[] = ['CLOSED', 'NOT_LEADER', 'NO_LEADER', 'TIMEOUT', 'BUSY', 'INCOMPLETE']
const NOTHING: Poll = { messages: [], deleted: 0, missing: [], hasMore: false }

interface TailOptions extends CommonOptions {
  readonly from?: GroupStart
  readonly number?: number
  readonly tags: string
  readonly sql: string
}

/** Adds the verb to `topic`. */
export function addTopicTail(topic: Command): void {
  withCommonOptions(topic.command('tail <NAME>'))
    .description('print new messages, without a consumer group or acknowledgements')
    .option(
      '--from <PLACE>',
      'start position: earliest, latest (default) or a time (ISO 8601, epoch or now)',
      parseStart,
    )
    .option('-n, --number <N>', 'exit after N messages', whole(1, Number.MAX_SAFE_INTEGER))
    .option('--tags <TAGS>', 'tag filter, such as "a || b"', '')
    .option('--sql <SQL>', 'SQL92 filter', '')
    .action(tail)
}

async function tail(topic: string, options: TailOptions): Promise<void> {
  let left = options.number ?? Number.POSITIVE_INFINITY
  let isAnnounced = false
  for await (const messages of pollTopic(topic, options)) {
    if (!isAnnounced) note(`Following ${topic}; press Ctrl-C to stop.`)
    isAnnounced = true
    for (const message of messages) {
      // `say` would rewrite a body that looks like a stored name.
      writeText(
        process.stdout,
        `${options.json === true ? JSON.stringify(messageJson(message)) : lineOf(message)}\n`,
      )
      if (--left === 0) return
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain')
    }
  }
}

/** Yields the new messages of each poll, also if there are none. It changes nothing in the cluster. */
export async function* pollTopic(
  topic: string,
  options: TailOptions,
): AsyncGenerator<readonly StoredMessage[]> {
  const { addresses } = endpointsOf(options)
  using admin = openFailoverClient<AdminCalls>(addresses, 'dledger.v1.Admin')
  using query = openFailoverClient<QueryCalls>(addresses, 'dledger.v1.Query')
  const scope = scopeOf(options)
  const filter = { tags: options.tags, sql: options.sql }
  const follower = new TopicFollower({
    describe: () => admin.call('DescribeTopic', { ...scope, name: topic }, CALL),
    browse: (request) => query.call('BrowseMessages', { ...scope, ...request, topic }, CALL),
    filter,
    fromMs: options.from && firstTimeMs(options.from),
    nowMs: Date.now(),
  })
  const first = await withAdmin(options, (client) => withTopicHint(client, topic, () => follower.poll()))
  // This read reports a wrong filter or a missing permission before the first message arrives.
  await query.call(
    'BrowseMessages',
    { ...scope, ...filter, topic, beginMs: Date.now(), messagesMax: 1 },
    CALL,
  )
  yield* follow(follower, first)
}

async function* follow(follower: TopicFollower, first: Poll): AsyncGenerator<readonly StoredMessage[]> {
  let poll = first
  let failure = ''
  let wasInterrupted = false
  for (;;) {
    if (poll.missing.length > 0) failure = `no answer from broker group ${poll.missing.join(', ')}`
    if (failure !== '' && !wasInterrupted) note(`warning: ${failure}; retrying`)
    if (failure === '' && wasInterrupted) note('Resumed.')
    wasInterrupted = failure !== ''
    if (poll.deleted > 0)
      note(`warning: retention or a purge deleted ${countText(poll.deleted, 'unread message')}`)
    yield poll.messages
    if (!poll.hasMore) await pause(POLL_MS)
    try {
      poll = await follower.poll()
      failure = ''
    } catch (error) {
      if (!(error instanceof BrokerError) || !TRANSIENT.includes(error.code)) throw error
      poll = NOTHING
      failure = error.message
    }
  }
}

/** What `topic tail` prints for a message. */
export function lineOf(message: StoredMessage): string {
  const { storedMs, tag, keys } = message
  const labels = [...(tag ? [`tag=${tag}`] : []), ...keys.map((key) => `key=${key}`)]
  return escapeCell(
    `${dim([timeText(storedMs), placeText(message), ...labels].join(' '))} ${bodyLine(message)}`,
  )
}
