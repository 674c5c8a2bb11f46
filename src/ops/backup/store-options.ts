/** Opens the storage that a command names. Secrets come from a file or the environment, never from arguments or the network. */
import { dirname } from 'node:path'
import { z } from 'zod'
import type { BackupStore } from '../../backup/storage/backup-store.ts'
import { DirectoryStore } from '../../backup/storage/directory-store.ts'
import { encryptedStore } from '../../backup/storage/encrypted-store.ts'
import type { S3Settings } from '../../backup/storage/s3-client.ts'
import { messageOf } from '../../base/errors.ts'
import { checkedValue } from '../../config/config-errors.ts'
import { isMapping, withoutNulls } from '../../config/config-keys.ts'
import { readConfigText } from '../../config/config-text.ts'
import { expandPath, expandValue } from '../../config/expansion.ts'
import { parseKey256 } from '../../config/key-file.ts'
import { choice, seconds, section } from '../../config/value-types.ts'
import { parseYaml } from '../../config/yaml-reader.ts'
import { RealClock } from '../../store/real-clock.ts'
import { UsageError } from '../exit-codes.ts'

const SETTINGS = section({
  endpoint: z
    .string('a URL, here or in AWS_ENDPOINT_URL')
    .trim()
    .toLowerCase()
    .refine((text) => /^https?:\/\/[^/@?#]+\/?$/.test(text) && URL.canParse(text), 'http[s]://HOST[:PORT]'),
  region: z.string().default('us-east-1'),
  addressing: choice(['path', 'virtual'], 'path or virtual').default('path'),
  accessKey: z.string('text, here or in AWS_ACCESS_KEY_ID').min(1),
  secretKey: z.string('text, here or in AWS_SECRET_ACCESS_KEY if the file has no accessKey').min(1),
  sessionToken: z.string().optional(),
  ca: z.string().optional(),
  timeoutSeconds: seconds(1, 120).default(30),
})
const CREDENTIAL_KEYS = ['accessKey', 'secretKey', 'sessionToken']
const TEXT_KEYS = ['region', ...CREDENTIAL_KEYS]
const WHOLE_REFERENCE = /^\$?\$\{\w+(?::-[^}]*)?\}$/

export interface StoreOptions {
  readonly s3Config?: string | undefined
  readonly backupKeyFile?: string | undefined
}

/** True for any scheme and for forms such as `s3:/b`, so that a mistyped URL is refused and does not become a local directory. */
export function isStoreUrl(path: string): boolean {
  return /^\s*(?:[a-z][a-z\d]*:\/\/|s3:|s3\/\/)/i.test(path)
}

/** The files that the options or else the environment name. */
export function storeFilesOf(options: StoreOptions, env: NodeJS.ProcessEnv): StoreOptions {
  return {
    s3Config: options.s3Config ?? (env['DLEDGER_S3_CONFIG'] || undefined),
    backupKeyFile: options.backupKeyFile ?? (env['DLEDGER_BACKUP_KEY_FILE'] || undefined),
  }
}

export async function openStore(
  path: string,
  options: StoreOptions,
  env: NodeJS.ProcessEnv = process.env,
): Promise<BackupStore> {
  const { s3Config, backupKeyFile } = storeFilesOf(options, env)
  const store = isStoreUrl(path) ? await openBucket(path, s3Config, env) : new DirectoryStore(path)
  if (backupKeyFile === undefined) return store
  const key = parseKey256(readText(backupKeyFile, 'key file'))
  if (key !== undefined) return encryptedStore(store, key)
  throw new UsageError(
    `${backupKeyFile} must hold 64 hexadecimal digits, as from "openssl rand -hex 32", or 32 bytes in base64`,
  )
}

async function openBucket(
  url: string,
  s3Config: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<BackupStore> {
  const path = url.replace(/\/+$/, '')
  const bucket = /^s3:\/\/(\w[\w.-]*)(?:\/[^/]+)*$/.exec(path)?.[1]
  if (bucket === undefined || /\/\.\.?(?:\/|$)/.test(path))
    throw new UsageError('the URL of backups must be s3://BUCKET[/PREFIX]')
  const settings = settingsOf(s3Config, env)
  // A URL ignores an invalid host name, and the store would then take the prefix for the bucket.
  const host = `${bucket}.${new URL(settings.endpoint).hostname}`
  if (settings.addressing === 'virtual' && (!URL.canParse(`http://${host}`) || /[A-Z]/.test(bucket)))
    throw new UsageError(`${host} cannot be the host name of a bucket: use "addressing: path"`)
  const { s3Client } = await import('../../backup/storage/s3-client.ts')
  const { S3Store } = await import('../../backup/storage/s3-store.ts')
  const clock = new RealClock()
  return new S3Store(path, s3Client(settings, bucket, clock, env), clock)
}

/** The settings in a file, with defaults from the `AWS_*` variables. Throws `UsageError`, which shows no value. */
export function settingsOf(file: string | undefined, env: NodeJS.ProcessEnv): S3Settings {
  const text = file === undefined ? '{}' : readText(file, 'S3 settings file')
  try {
    const given = withoutNulls(parseYaml(text, { textKeys: TEXT_KEYS, isStrict: true }))
    const { ca, ...settings } = checkedValue(
      SETTINGS,
      isMapping(given) ? withVariables(expanded(given, dirname(file ?? '.'), env), env) : given,
      'secret',
    )
    return { ...settings, ca: ca && readCertificates(ca) }
  } catch (error) {
    throw new UsageError(
      `invalid S3 settings in ${file ?? '--s3-config'}: ${messageOf(error).replaceAll('\n', '; ')}`,
    )
  }
}

/** A credential is expanded only if it is one whole reference, because a secret may contain any characters. */
function expanded(given: object, directory: string, env: NodeJS.ProcessEnv): object {
  return Object.fromEntries(
    Object.entries(given).map(([key, text]: [string, unknown]) => {
      if (typeof text !== 'string' || !Object.hasOwn(SETTINGS.shape, key)) return [key, text]
      if (CREDENTIAL_KEYS.includes(key) && !WHOLE_REFERENCE.test(text)) return [key, text]
      const { value, faults } = key === 'ca' ? expandPath(text, directory, env) : expandValue(text, env)
      if (faults.length > 0) throw new UsageError(`key "${key}" ${faults.join('; ')}`)
      return [key, value]
    }),
  )
}

function withVariables(given: object, env: NodeJS.ProcessEnv): object {
  return {
    endpoint: env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'] || undefined,
    region: env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || undefined,
    ...(!('accessKey' in given) && {
      accessKey: env['AWS_ACCESS_KEY_ID'],
      secretKey: env['AWS_SECRET_ACCESS_KEY'],
      sessionToken: env['AWS_SESSION_TOKEN'],
    }),
    ...given,
  }
}

function readCertificates(file: string): string {
  const text = readText(file, 'CA certificate')
  if (text.includes('CERTIFICATE-----')) return text
  throw new UsageError(`${file} holds no certificate in PEM format`)
}

function readText(file: string, kind: string): string {
  try {
    return readConfigText(file, kind)
  } catch (error) {
    throw new UsageError(messageOf(error))
  }
}
