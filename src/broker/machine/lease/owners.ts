/** The owner to which `apply` charges a new row of MQTT or AMQP. */
import { NO_OWNER, type Owner } from '../../../base/access/fair-share.ts'
import { RESOURCES_LEVEL } from '../levels.ts'

/** Below `RESOURCES_LEVEL` there are no shares, so only the limits themselves apply. */
export function chargedOwner({ level }: { readonly level: number }, owner: Owner): Owner {
  return level >= RESOURCES_LEVEL ? owner : NO_OWNER
}
