/** Adds a key to the list of servers that were set up by hand. */
import { existsSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import { readPemFile, replacePemFile } from '../../rpc/tls/pem-files.ts'
import { parseRevokedKeys, revokedKeysText } from '../../rpc/tls/revoked-keys.ts'
import { UsageError } from '../exit-codes.ts'
import { keyNamedBy } from '../deploy/host-keys.ts'

/** Keeps the other lines of the file. Returns the sentences that report the change. */
export async function revokeInFile(target: string, path: string): Promise<string> {
  const key = await keyNamedBy(target)
  if (key === undefined)
    throw new UsageError(`${target} is neither a certificate file nor a SHA-256 hash; a host needs --dir`)
  const exists = existsSync(path)
  const file = exists ? await readPemFile('--file', path) : { label: path, text: revokedKeysText(new Set()) }
  if (parseRevokedKeys(file).has(key)) return `${path} already has the key ${key}.`
  const text = `${file.text.trimEnd()}\n${key}\n`
  parseRevokedKeys({ ...file, text })
  await replacePemFile(exists ? await realpath(path) : path, text, 0o644)
  return `Added the key ${key} to ${path}. Copy the file to tls.revoked of every member and name server.
No server was checked: make sure that each group keeps a majority. If the CA's key was stolen too, replace the CA.`
}
