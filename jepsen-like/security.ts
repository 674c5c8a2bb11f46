/**
 * `--secure`: authentication is enforced, every port of a member requires TLS, and namespaces are isolated. Faults and
 * checks act as the super user. Workloads act as a normal user whose policy covers only its namespace.
 */
import { join } from 'node:path'
import { environmentWith, securityOf } from '../harness/clients/security.ts'
import type { ConfigKeys } from '../harness/group.ts'
import { createUser, generateAuth, generateTls, newCredentials } from '../harness/secure-group.ts'
import { BrokerError } from '../src/base/errors.ts'
import { qualify } from '../src/base/text/namespaced-names.ts'
import { openClient } from '../src/rpc/client.ts'
import type { ClientSecurity, Credentials } from '../src/rpc/client-security.ts'
import type { AdminCalls } from '../src/rpc/generated/admin-types.ts'
import type { Judgement } from './verdict.ts'

const NAMESPACE = 'chaos'
const RESOURCES = [
  `Topic:${NAMESPACE}%*`,
  `Topic:%DLQ%${NAMESPACE}%*`,
  `Group:${NAMESPACE}%*`,
  'Ledger:jepsen-*',
]
const CALL_MS = 5_000

/** The configuration keys of a secure run's servers. */
export interface SecureConfig {
  readonly member: ConfigKeys
  readonly nameServer: ConfigKeys
}

/** The user of the workloads. A process executes one run, and sets this only if the run is secure. */
let workloadUser: Credentials | undefined

/** Generates a secure run's files in its directory. The environment is for the process that executes the run. */
export async function generateSecurity(
  runFolder: string,
  hosts: readonly string[],
): Promise<{ readonly config: SecureConfig; readonly environment: NodeJS.ProcessEnv }> {
  const folder = join(runFolder, 'security')
  const { credentials, member: auth } = generateAuth(folder)
  const { caPath, member, nameServer } = await generateTls(folder, hosts)
  return {
    config: { member: { ...auth, ...member, namespaces: { isolate: true } }, nameServer },
    // The official client has no option for a CA, and grpc-js reads this variable when it is loaded.
    environment: {
      ...environmentWith({ credentials, tls: { caPath } }),
      GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: caPath,
    },
  }
}

/** Creates the user of the workloads. Clients that are opened afterwards use it and its namespace. */
export async function secureWorkloads(address: string): Promise<void> {
  const user = newCredentials('workload')
  await createUser(address, user, RESOURCES)
  workloadUser = user
}

/** How a client of a workload connects to the member at `address`. */
export function workloadSecurity(address: string): ClientSecurity {
  const security = securityOf(address)
  return { ...security, credentials: workloadUser ?? security.credentials }
}

/** The namespace of the workloads' clients; empty unless the run is secure. */
export function workloadNamespace(): string {
  return workloadUser === undefined ? '' : NAMESPACE
}

/** The name of a workload's topic or group in administrative calls. */
export function storedName(name: string, isSecure = workloadUser !== undefined): string {
  return isSecure ? qualify(NAMESPACE, name) : name
}

/** After all faults, each member must still report the strict modes and refuse anonymous and plaintext calls. */
export async function judgeSecurity(addresses: readonly string[]): Promise<Judgement> {
  const details: string[] = []
  let isKnown = true
  for (const address of addresses) {
    const { credentials, tls } = securityOf(address)
    const status = await describe(address, { credentials, tls })
    if (status instanceof BrokerError) {
      isKnown = false
      continue
    }
    const modes = [status.authMode, status.clientTlsMode, status.peerTlsMode].join(', ')
    if (modes !== 'enforce, required, required') details.push(`${address} has the modes ${modes}`)
    for (const [kind, security] of [
      ['an anonymous', { tls }],
      ['a plaintext', { credentials }],
    ] as const) {
      if (!((await describe(address, security)) instanceof BrokerError))
        details.push(`${address} served ${kind} call`)
    }
  }
  if (details.length > 0) return { judge: 'security', verdict: false, details }
  if (!isKnown)
    return { judge: 'security', verdict: 'unknown', details: ['a member did not answer the super user'] }
  return { judge: 'security', verdict: true, details }
}

async function describe(
  address: string,
  security: ClientSecurity,
): Promise<AdminCalls['DescribeMember']['response'] | BrokerError> {
  await using admin = openClient<AdminCalls>({ service: 'dledger.v1.Admin', address, ...security })
  try {
    return await admin.call('DescribeMember', {}, { timeoutMs: CALL_MS })
  } catch (error) {
    if (error instanceof BrokerError) return error
    throw error
  }
}
