/**
 * Reads the YAML files that hold a secret key: the user files of a member and the profile of the CLI. No error quotes
 * the file or keeps a cause that does, not even the name of an unknown key, because any part may be a secret.
 */
import { statSync } from 'node:fs'
import { isMap, isScalar, isSeq, LineCounter, parseDocument } from 'yaml'
import { BrokerError } from '../base/errors.ts'
import { readConfigText } from './config-text.ts'

/** The name and the secret of a user. */
export interface Credentials {
  readonly accessKey: string
  readonly secretKey: string
}

/** The keys of a profile of the CLI. */
export const PROFILE_KEYS = ['accessKey', 'secretKey', 'endpoints', 'tls', 'ca', 'cert', 'key'] as const

/** Reads `accessKey` and `secretKey` from a file that may be a whole profile. Throws `BrokerError` CONFIG_INVALID. */
export function readCredentialsFile(file: string): Credentials {
  const { accessKey, secretKey } = readSecretFile(file, PROFILE_KEYS, ['endpoints'])
  if (accessKey === undefined) throw invalid(file, 'key "accessKey" is missing or empty')
  if (secretKey === undefined) throw invalid(file, 'key "secretKey" is missing or empty')
  return { accessKey, secretKey }
}

/**
 * Reads a YAML mapping with some of `keys`. Every value is the text as written, so `007` and `true` stay text and
 * `${VAR}` is not expanded. An empty value counts as missing. A key in `listKeys` may hold a list, which is joined with
 * commas. Throws `BrokerError` CONFIG_INVALID.
 */
export function readSecretFile<Key extends string>(
  file: string,
  keys: readonly Key[],
  listKeys: readonly Key[] = [],
): Partial<Record<Key, string>> {
  const lineCounter = new LineCounter()
  const text = readConfigText(file, 'credentials file')
  const { contents, errors, warnings } = parseDocument(text, {
    schema: 'failsafe',
    prettyErrors: false,
    lineCounter,
  })
  const lineAt = (offset: number): string => `line ${lineCounter.linePos(offset).line}`
  const [fault] = [...errors, ...warnings]
  if (fault !== undefined) {
    const reason =
      fault.code === 'DUPLICATE_KEY'
        ? 'repeats a key'
        : 'is not valid YAML; quote values that contain punctuation'
    throw invalid(file, `${lineAt(fault.pos[0])} ${reason}`)
  }
  if (!isMap(contents))
    throw invalid(file, `expected lines of the form "key: value" with the keys ${keys.join(', ')}`)
  const values: Partial<Record<Key, string>> = {}
  for (const pair of contents.items) {
    const key = keys.find((one) => one === textOf(pair.key))
    if (key === undefined)
      throw invalid(file, `${lineAt(pair.key.range[0])} has an unknown key; known keys: ${keys.join(', ')}`)
    const items = (isSeq(pair.value) && listKeys.includes(key) ? pair.value.items : [pair.value]).map(textOf)
    if (items.includes(undefined))
      throw invalid(file, `key "${key}" must be text; quote values that contain punctuation`)
    const value = items.join(',')
    if (value !== '') values[key] = value
  }
  return values
}

/**
 * A warning if every user of the machine can read a file that holds a secret. Group access is accepted, because
 * Kubernetes and systemd grant access to secrets that way. A missing file is reported by its reader.
 */
export function exposedFileWarning(file: string): string | undefined {
  try {
    const stats = statSync(file)
    if (process.platform === 'win32' || !stats.isFile() || (stats.mode & 0o004) === 0) return undefined
    return `${file} holds a secret and is readable by other users (mode ${(stats.mode & 0o777).toString(8)}); restrict it with chmod 600`
  } catch {
    return undefined
  }
}

function textOf(node: unknown): string | undefined {
  // In YAML, an unquoted value that starts with & loses its first word.
  return isScalar(node) && node.anchor === undefined && typeof node.value === 'string'
    ? node.value
    : undefined
}

function invalid(file: string, reason: string): BrokerError {
  return new BrokerError('CONFIG_INVALID', `the credentials file ${file} is invalid: ${reason}`)
}
