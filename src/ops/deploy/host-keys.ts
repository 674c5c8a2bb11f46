/** Finds the keys that an argument of `cert revoke` names, and the keys that each host of a deployment has. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { readConfigText } from '../../config/config-text.ts'
import { parseCertificates, readPemFile } from '../../rpc/tls/pem-files.ts'
import { isKeyHash, keyHashOf, type RevokedKeys } from '../../rpc/tls/revoked-keys.ts'
import { certificatesIn } from './certificates.ts'
import { RETIRED_DIRECTORY, SERVER_CERTIFICATE } from './deployment-directory.ts'
import type { HostFacts } from './observe.ts'
import { knownRevoked } from './revoked-files.ts'
import { directoryOf, SECRETS_DIRECTORY } from '../deployment/host-set.ts'
import { UsageError } from '../exit-codes.ts'

/** By the base name of a server's certificate, the hash of its key. */
export type HostKeys = ReadonlyMap<string, string>

/** `target` is a hash or a certificate file. Returns `undefined` if it is neither. */
export async function keyNamedBy(target: string): Promise<string | undefined> {
  if (isKeyHash(target)) return target.toLowerCase()
  if (!existsSync(target)) return undefined
  const [certificate] = parseCertificates(await readPemFile('the certificate', target))
  if (certificate.ca)
    throw new UsageError(
      `${target} is a CA, which cannot be revoked: see "Replacing the CA" in docs/operating/tls.md`,
    )
  return keyHashOf(certificate)
}

/** The directories of `host` from before its replacements. */
export function retiredDirectories(directory: string, host: string): string[] {
  const retired = join(directory, RETIRED_DIRECTORY)
  return (existsSync(retired) ? readdirSync(retired) : [])
    .filter((name) => name.replace(/-\d+$/, '') === directoryOf(host))
    .map((name) => join(retired, name))
}

/** The keys in a host's directory on the operator's machine. */
export function keysIn(path: string): HostKeys {
  const names = existsSync(path) ? readdirSync(path) : []
  return keysOf(names, (name) => readConfigText(join(path, name), 'certificate'))
}

/** Why no command may log in to `host`; `undefined` unless one of its certificates in the directory is revoked. */
export function revokedHostFault(directory: string, host: string, revoked: RevokedKeys): string | undefined {
  if (revoked.size === 0) return undefined
  const own = join(directory, directoryOf(host))
  // The certificates of a replaced host count until its name has new ones.
  const path = keysIn(own).size > 0 ? own : (retiredDirectories(directory, host).sort().at(-1) ?? own)
  const [name] = [...keysIn(path)].find(([, key]) => revoked.has(key)) ?? []
  return (
    name &&
    `the key of ${name} on ${host} is revoked, so the host is not contacted. Replace it, or reinstall it and delete the .crt files in ${path}.`
  )
}

export function isRevokedHost(directory: string, host: string): boolean {
  return revokedHostFault(directory, host, knownRevoked(directory, [])) !== undefined
}

export function installedKeys({ files }: HostFacts): HostKeys {
  const prefix = `${SECRETS_DIRECTORY}/`
  const names = [...files.keys()].flatMap((path) =>
    path.startsWith(prefix) ? path.slice(prefix.length) : [],
  )
  return keysOf(names, (name) => files.get(prefix + name))
}

function keysOf(names: readonly string[], read: (name: string) => string | undefined): HostKeys {
  return new Map(
    names
      .filter((name) => SERVER_CERTIFICATE.test(name))
      .flatMap((name) =>
        certificatesIn(read(name))
          .slice(0, 1)
          .map((certificate) => [name, keyHashOf(certificate)] as const),
      ),
  )
}
