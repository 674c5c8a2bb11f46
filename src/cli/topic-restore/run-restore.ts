/** Runs `topic restore` and prints its result. */
import { backupTerminal } from '../backup/backup-terminal.ts'
import { type ScopeOptions, scopeOf, noteCoverage } from '../clients/cluster-scope.ts'
import { endpointsOf } from '../options/cli-options.ts'
import { say } from '../output/terminal.ts'
import { countText } from '../../ops/format.ts'
import {
  type GroupResult,
  restoreTopic,
  type TopicRestoreRequest,
} from '../../ops/topic-restore/restore-topic.ts'

const NOT_RESTORED =
  'Not restored: offsets, store times, consumer positions, retries, open transactions, forwards, quotas, policies, and MQTT and JMS subscriptions.'

export interface RestoreOptions
  extends ScopeOptions,
    Omit<TopicRestoreRequest, 'addresses' | 'brokerGroups'> {}

export async function runRestore(name: string, options: RestoreOptions): Promise<void> {
  const { as = name, dryRun = false, json } = options
  const request = { ...options, ...scopeOf(options), addresses: endpointsOf(options).addresses }
  const groups = await restoreTopic(name, request, {
    ...backupTerminal(options),
    onCoverage: noteCoverage,
    onRestored(result) {
      if (json !== true) say(resultText(result, as, dryRun))
    },
  })
  say(json === true ? JSON.stringify({ topic: name, as, dryRun, groups }) : NOT_RESTORED)
}

function resultText(result: GroupResult, name: string, dryRun: boolean): string {
  const { into, savedAtMs, created, restored, delayed, present, expired, openTransactions } = result
  const omitted =
    expired + openTransactions === 0
      ? ''
      : ` Left out: ${expired} expired, ${countText(openTransactions, 'open transaction')}.`
  return `Group ${into}: ${dryRun ? 'would restore' : 'restored'} ${countText(restored, 'message')} (${delayed} delayed) as of ${new Date(savedAtMs).toISOString()} to ${created ? 'the new ' : ''}topic ${name}; ${present} already present.${omitted}`
}
