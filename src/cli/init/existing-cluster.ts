/** Reads what a further group shares with its cluster from the output of an earlier `dledger init`. */
import { join } from 'node:path'
import { failoverHost } from '../../config/config.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import type { Credentials } from '../../rpc/client-security.ts'
import { UsageError } from '../exit-codes.ts'
import { resolveSecurity } from '../options/security-options.ts'
import { SECRET_FILES } from './deployment.ts'
import { memberConfigIn } from './member-config-file.ts'

export interface ExistingCluster {
  readonly cluster: string
  readonly group: string
  readonly nameServers: readonly string[]
  /** The client addresses of that group. */
  readonly endpoints: readonly string[]
  /** Every address that its members listen on. */
  readonly addresses: readonly string[]
  /** The name or floating address of that group for classic clients. */
  readonly failoverHost: string | undefined
  /** The super user. `undefined` for an open cluster. */
  readonly administrator: Credentials | undefined
  readonly isOfflineCa: boolean
}

/** Throws `UsageError`, or `BrokerError` CONFIG_INVALID for a file that cannot be used. */
export function readExistingCluster(directory: string): ExistingCluster {
  const file = memberConfigIn(directory)
  if (file === undefined) {
    throw new UsageError(
      `--join needs the output directory of an earlier init, but "${directory}" has no HOST/member.yaml`,
    )
  }
  const { cluster, group, nameServers, members, tls, remoting } = loadBrokerConfig(file)
  return {
    cluster,
    group,
    nameServers,
    endpoints: members.map(({ client }) => client),
    addresses: members.flatMap(({ client, peer }) => [client, peer]),
    failoverHost: remoting?.failover && failoverHost(remoting.failover),
    administrator: tls === undefined ? undefined : administratorIn(join(directory, SECRET_FILES.profile)),
    isOfflineCa: tls !== undefined && tls.caKey === undefined,
  }
}

function administratorIn(profile: string): Credentials {
  const { credentials } = resolveSecurity({ profile }, {})
  if (credentials === undefined) throw new UsageError(`${profile} has no accessKey and secretKey`)
  return credentials
}
