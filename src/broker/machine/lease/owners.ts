/** The owner to which `apply` charges a new row of MQTT or AMQP. */
import { NO_OWNER, type Owner } from '../../../base/access/fair-share.ts'
import { OWNER_SHARES_LEVEL } from '../levels.ts'

/** Returns `NO_OWNER` below `OWNER_SHARES_LEVEL`, where a limit applies only to the total and not to each user or client. */
export function chargedOwner({ level }: { readonly level: number }, owner: Owner): Owner {
  return level >= OWNER_SHARES_LEVEL ? owner : NO_OWNER
}
