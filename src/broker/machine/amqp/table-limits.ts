/** The limits on the rows that the AMQP clients of a cluster share. */
import { NO_OWNER, overShare, shareText } from '../../../base/access/fair-share.ts'
import * as limits from '../../../base/amqp/amqp-limits.ts'
import { chargedOwner } from '../lease/owners.ts'
import type { MachineState } from '../state.ts'
import { type ConnectionFields, ownerOf } from './amqp-rows.ts'
import type { AmqpTable } from './amqp-state.ts'
import { type Refused, refusedAs } from './operations.ts'

const LIMITS: Readonly<Record<AmqpTable, readonly [capacity: number, noun: string]>> = {
  connections: [limits.AMQP_CONNECTIONS_MAX, 'AMQP connections'],
  links: [limits.AMQP_LINKS_MAX, 'AMQP consumers'],
  subscriptions: [limits.AMQP_SUBSCRIPTIONS_MAX, 'durable and shared subscriptions'],
  temporaries: [limits.AMQP_TEMPORARIES_MAX, 'temporary destinations'],
}

/**
 * Returns a refusal if the client may not add a row to the table, given that `replacedCount` rows are removed first. Rule: the
 * text of the refusal is stored, so it is part of the format.
 */
export function tableRefusal(
  state: MachineState,
  table: AmqpTable,
  client: Pick<ConnectionFields, 'user' | 'containerId'>,
  replacedCount = 0,
): Refused | undefined {
  const [capacity, noun] = LIMITS[table]
  const demand = { capacity, total: state.amqp[table].size - replacedCount }
  const over = overShare(demand, chargedOwner(state, ownerOf(client)), state.amqp.holdings[table])
  if (over === undefined) return undefined
  const limit = `a cluster has at most ${capacity} ${noun}`
  return refusedAs('limit', over === NO_OWNER ? limit : shareText(limit, over))
}
