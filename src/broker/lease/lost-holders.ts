/** Ends the MQTT or AMQP connections of members whose lease has expired. */
import type { Logger } from '../../base/ports.ts'
import { type HolderFields, isHolderLost } from '../machine/lease/holders.ts'
import type { NumberedRow } from '../machine/rows/numbered-row.ts'

export interface LostHoldersOptions<Holder> {
  readonly protocol: 'MQTT' | 'AMQP'
  readonly holders: Iterable<Holder>
  readonly connectionCount: (holder: Holder) => number
  /** Proposes the end of as many connections as one command can end. */
  readonly endSome: (holder: Holder) => Promise<void>
  readonly timeWithLeader: () => number
  readonly logger: Logger
}

export async function endLostHolders<Holder extends NumberedRow<HolderFields<unknown>>>(
  options: LostHoldersOptions<Holder>,
): Promise<void> {
  const { protocol, holders, connectionCount, endSome, timeWithLeader, logger } = options
  for (const holder of holders) {
    const { fields } = holder
    const connections = connectionCount(holder)
    if (fields.leaseDue <= timeWithLeader() && connections > 0)
      logger.warn(
        { member: fields.member, connections },
        `${protocol} connections ended: their member is gone`,
      )
    while (!holder.gone && fields.leaseDue <= timeWithLeader()) {
      await endSome(holder)
      // If the entry's timestamp was just before the expiry, `apply` kept the lease. The next round tries again.
      if (!isHolderLost(holder)) break
    }
  }
}
