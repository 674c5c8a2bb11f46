/** What a member reports about the quotas: its metrics and its warnings in `status`. */
import type { Family, Labels } from '../../observe/prometheus.ts'
import type { QuotaDefinition } from './quota.ts'
import type { GroupUse } from './quota-exchange.ts'
import type { Quotas } from './quotas.ts'

const PREFIX = 'rocketmq_dledger_quota_'

/** `uses` is empty except on the leader, so that a sum over the members counts each limit once. */
export function quotaMetrics(quotas: Quotas, uses: readonly GroupUse[]): Family[] {
  const gauge = (field: 'limit' | 'used', help: string): Family => ({
    type: 'gauge',
    name: PREFIX + field,
    help,
    samples: uses.map((use) => ({ labels: labelsOf(use), value: use[field] })),
  })
  return [
    gauge('limit', 'The limit of a quota. Only the leader reports it.'),
    gauge(
      'used',
      'What the broker group uses of a quota, in the unit of its limit. Only the leader reports it.',
    ),
    {
      type: 'counter',
      name: `${PREFIX}refusals_total`,
      help: 'Sends and ledger appends that this member refused because of a quota.',
      samples: Array.from(quotas.all.values(), ({ definition, refusals }) => ({
        labels: labelsOf(definition),
        value: refusals,
      })),
    },
  ]
}

/** The warnings name no user, because `status` needs less permission than the list of users. */
export function quotaWarnings(quotas: Quotas, isAuthenticating: boolean): string[] {
  const warnings: string[] = []
  if (quotas.refusals.isRecent) {
    warnings.push(
      'sends were refused in the last minute because they exceeded a quota: see dledger-cli quota list',
    )
  }
  if (!isAuthenticating && [...quotas.all.values()].some(({ definition }) => definition.scope === 'user')) {
    warnings.push('the quotas of users have no effect while auth.mode is off')
  }
  return warnings
}

function labelsOf({ scope, name, key }: QuotaDefinition): Labels {
  return { scope, name, quota: key.slice('quota.'.length) }
}
