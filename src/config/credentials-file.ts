/**
 * Reads the YAML files that hold a secret key: the user files of a member and the profile of the CLI. No error quotes
 * the file or keeps a cause that does, because any part may be a secret.
 */
import { isMap, isScalar, isSeq } from 'yaml'
import { BrokerError, messageOf } from '../base/errors.ts'
import { unknownSecretKey } from './config-errors.ts'
import { readConfigText } from './config-text.ts'
import { parseYamlDocument } from './yaml-reader.ts'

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
  const { document, positionAt } = readSecretDocument(file)
  const { contents } = document
  if (!isMap(contents))
    throw invalid(file, `expected lines of the form "key: value" with the keys ${keys.join(', ')}`)
  const values: Partial<Record<Key, string>> = {}
  for (const pair of contents.items) {
    const key = keys.find((one) => one === textOf(pair.key))
    if (key === undefined)
      throw invalid(
        file,
        `at ${positionAt(pair.key.range[0])}, ${unknownSecretKey([], textOf(pair.key) ?? '', keys)}`,
      )
    const items = (isSeq(pair.value) && listKeys.includes(key) ? pair.value.items : [pair.value]).map(textOf)
    if (items.includes(undefined))
      throw invalid(file, `key "${key}" must be text; quote values that contain punctuation`)
    const value = items.join(',')
    if (value !== '') values[key] = value
  }
  return values
}

/** The nodes of a file of secrets. Written back, they keep every value as it was typed. Throws `BrokerError` CONFIG_INVALID. */
export function readSecretDocument(file: string): ReturnType<typeof parseYamlDocument> {
  const text = readConfigText(file, 'credentials file')
  try {
    return parseYamlDocument(text, { isAllText: true, isStrict: true })
  } catch (error) {
    throw invalid(file, `it is not valid YAML: ${messageOf(error)}`)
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
