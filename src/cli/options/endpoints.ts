/**
 * Where a command finds the cluster: the addresses it was given, those in DLEDGER_ENDPOINTS, those that the
 * development cluster wrote down, or the ports that it has by default.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { CONFIG_DEFAULTS, splitEndpoint } from '../../config/config.ts'
import { DEV_FILE, DEV_FOLDER, parseAddresses } from '../../ops/clients/endpoints.ts'

/** Addresses to ask, and whether a person named them. */
export interface Endpoints {
  readonly addresses: readonly string[]
  readonly given: boolean
}

/** The addresses to use. `flag` is the value of `--endpoints`; `folder` is where the command runs. */
export function resolveEndpoints(
  flag: string | undefined,
  environment: Readonly<Record<string, string | undefined>>,
  folder: string,
): Endpoints {
  const given = flag ?? environment['DLEDGER_ENDPOINTS']
  if (given !== undefined && given !== '') return { addresses: parseAddresses(given), given: true }
  return { addresses: devAddresses(folder) ?? defaultAddresses(), given: false }
}

/**
 * The name servers to use. A flag wins over the environment, and in each, members win over name servers. NAMESRV_ADDR
 * may be set for other RocketMQ tools, so a development cluster in `folder` wins over it too.
 */
export function resolveNameServers(
  flags: { readonly endpoints?: string; readonly namesrv?: string },
  environment: Readonly<Record<string, string | undefined>>,
  folder: string,
): string[] | undefined {
  if (flags.namesrv !== undefined) return parseAddresses(flags.namesrv)
  if ((flags.endpoints ?? environment['DLEDGER_ENDPOINTS'] ?? '') !== '') return undefined
  const listed = environment['NAMESRV_ADDR'] ?? ''
  return listed.trim() === '' || devAddresses(folder) !== undefined ? undefined : parseAddresses(listed)
}

function defaultAddresses(): string[] {
  return [0, 1, 2].map((n) => `127.0.0.1:${CONFIG_DEFAULTS.clientPort + n}`)
}

function devAddresses(folder: string): string[] | undefined {
  try {
    const written: unknown = JSON.parse(readFileSync(join(folder, DEV_FOLDER, DEV_FILE), 'utf8'))
    const clients: unknown =
      typeof written === 'object' && written !== null && Reflect.get(written, 'clients')
    const valid =
      Array.isArray(clients) && clients.length > 0 && clients.every((one) => splitEndpoint(String(one)))
    return valid ? clients.map(String) : undefined
  } catch {
    // Rule: a missing or unreadable note of the development cluster is the same as none.
    return undefined
  }
}
