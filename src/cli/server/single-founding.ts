/**
 * The last check before a single master founds its group. A member that lost both its DLedger keys and its data
 * directory looks like a new single master, and only the name servers know that its group exists.
 */
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { BrokerConfig } from '../../config/config.ts'
import { type NameServerClients, REGISTER_RETRY_MS, REGISTER_TIMEOUT_MS } from '../../namesrv/client.ts'

const RETRY_MS = 1_000
const LOG_EVERY_ATTEMPTS = 30

/** Waits until a name server answers. Throws FOLDER_REFUSED if one knows a replicated group of this name. */
export async function confirmNoGroup(
  config: BrokerConfig,
  clients: Pick<NameServerClients, 'call'>,
  clock: Pick<Clock, 'timer'>,
  logger: Pick<Logger, 'warn'>,
): Promise<void> {
  const { nameServers } = config
  if (nameServers.length === 0) return
  const pause = (ms: number): Promise<void> => new Promise((resolve) => void clock.timer(ms, resolve))
  for (let attempt = 0, wasSilent = false; ; attempt++) {
    const errors = await Promise.all(nameServers.map((address) => ask(config, clients, address)))
    const isSilent = !errors.includes(undefined)
    if (!isSilent && !wasSilent) return
    if (isSilent && attempt % LOG_EVERY_ATTEMPTS === 0) {
      const remedy = 'start "dledger namesrv" there, or correct or remove namesrvAddr'
      logger.warn(
        { nameServers, errors, remedy },
        'waiting for a name server to confirm that the group is new',
      )
    }
    wasSilent = isSilent
    // A name server that has just started knows no group until the members have registered again.
    await pause(isSilent ? RETRY_MS : REGISTER_RETRY_MS + RETRY_MS)
  }
}

/** Returns the cause if the name server does not answer. */
async function ask(
  { cluster, group, dataFolder }: BrokerConfig,
  clients: Pick<NameServerClients, 'call'>,
  address: string,
): Promise<string | undefined> {
  const answer = await clients
    .call(address, 'DescribeCluster', { cluster, group }, { timeoutMs: REGISTER_TIMEOUT_MS })
    .catch(messageOf)
  if (typeof answer === 'string') return answer
  const existing = answer.groups.find(({ members }) => members.length > 1)
  if (existing === undefined) return undefined
  const peers = existing.members.map(({ id, peerEndpoint }) => `n${id - 1}-${peerEndpoint}`).join(';')
  throw new BrokerError(
    'FOLDER_REFUSED',
    `${dataFolder} is empty and dLegerPeers is missing, but name server ${address} knows a group ${group} with dLegerPeers=${peers}; nothing was changed. If this is one of its members, restore dLegerPeers, dLegerSelfId and storePathRootDir. Otherwise choose another brokerName.`,
  )
}
