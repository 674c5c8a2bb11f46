/** The current use and the refusals of one quota, in one broker group. */
import type { JSX } from 'preact'
import { SETTINGS } from '../../../../base/attributes/settings.ts'
import type { QuotaUse } from '../../../../rpc/generated/quotas-types.ts'
import { formatBytes, formatNumber, Text } from '../../kit/index.ts'
import { t } from './strings.ts'

/** It is highlighted for a minute after a refusal. */
export function QuotaUseLine({ use }: { readonly use: QuotaUse }): JSX.Element {
  const { key, used, refusals, refusing, brokerGroup } = use
  const amount = SETTINGS.get(key)?.kind === 'size' ? formatBytes(used) : formatNumber(used)
  return (
    <div class={refusing ? 'text-warn' : 'muted'}>
      {refusals === 0 ? t.used(amount) : t.usedAndRefused(amount, formatNumber(refusals))}
      {brokerGroup !== undefined && <Text value={` (${brokerGroup})`} />}
    </div>
  )
}
