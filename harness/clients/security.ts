/**
 * The credentials and TLS settings with which the harness's clients reach a member. A process passes them to its
 * children in the environment variables that the CLI reads.
 */
import type { ClientSecurity } from '../../src/rpc/client-security.ts'

const byAddress = new Map<string, ClientSecurity>()

/** The settings for the member at `address`: those of `setSecurity`, or else those of the environment. */
export function securityOf(address: string): ClientSecurity {
  const { DLEDGER_ACCESS_KEY: accessKey, DLEDGER_SECRET_KEY: secretKey, DLEDGER_CA: caPath } = process.env
  return (
    byAddress.get(address) ?? {
      credentials: accessKey && secretKey ? { accessKey, secretKey } : undefined,
      tls: caPath ? { caPath } : undefined,
    }
  )
}

/** For a process that talks to groups with different settings. Call it before the first client is opened. */
export function setSecurity(address: string, security: ClientSecurity): void {
  byAddress.set(address, security)
}

/** This process's environment with the given settings, for a child process. */
export function environmentWith({ credentials, tls }: ClientSecurity): NodeJS.ProcessEnv {
  return {
    ...process.env,
    DLEDGER_ACCESS_KEY: credentials?.accessKey,
    DLEDGER_SECRET_KEY: credentials?.secretKey,
    DLEDGER_CA: tls?.caPath,
  }
}
