/** Opens the storage that a command names. Secrets come from a file or the environment, never from arguments or the network. */
import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { parseDocument } from 'yaml'
import { z } from 'zod'
import type { BackupStore } from '../../backup/storage/backup-store.ts'
import { DirectoryStore } from '../../backup/storage/directory-store.ts'
import { encryptedStore } from '../../backup/storage/encrypted-store.ts'
import type { S3Settings } from '../../backup/storage/s3-client.ts'
import { messageOf } from '../../base/errors.ts'
import { decodeSavedText } from '../../base/text/saved-text.ts'
import { RealClock } from '../../store/real-clock.ts'
import { UsageError } from '../exit-codes.ts'

const SETTINGS = z.strictObject({
  endpoint: z
    .string('set it, or AWS_ENDPOINT_URL')
    .refine(
      (text) => /^https?:\/\/[^/@?#]+\/?$/.test(text) && URL.canParse(text),
      'expected http[s]://HOST[:PORT]',
    ),
  region: z.string().default('us-east-1'),
  addressing: z.enum(['path', 'virtual']).default('path'),
  accessKey: z.string('set it to a string, or set AWS_ACCESS_KEY_ID').min(1),
  secretKey: z.string('set it to a string, or set AWS_SECRET_ACCESS_KEY').min(1),
  sessionToken: z.string().optional(),
  ca: z.string().optional(),
  timeoutSeconds: z.int().min(1).max(120).default(30),
})

export interface StoreOptions {
  readonly s3Config?: string | undefined
  readonly backupKeyFile?: string | undefined
}

/** True for any scheme, so that a mistyped one is refused and does not become a local directory. */
export function isStoreUrl(path: string): boolean {
  return /^[a-z][a-z\d]*:\/\//i.test(path)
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
  const key = readText(backupKeyFile).trim()
  if (/^[\da-f]{64}$/i.test(key)) return encryptedStore(store, Buffer.from(key, 'hex'))
  throw new UsageError(`${backupKeyFile} must hold 64 hexadecimal digits, as from "openssl rand -hex 32"`)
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

function settingsOf(file: string | undefined, env: NodeJS.ProcessEnv): S3Settings {
  const document = parseDocument(file === undefined ? '{}' : readText(file))
  const given: unknown = document.errors.length === 0 ? document.toJS() : undefined
  // The parser's message would quote a line, which may hold the secret.
  if (typeof given !== 'object' || given === null) throw new UsageError(`${file} is not a valid YAML mapping`)
  const parsed = SETTINGS.safeParse({
    endpoint: env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'] || undefined,
    region: env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || undefined,
    ...(!('accessKey' in given) && {
      accessKey: env['AWS_ACCESS_KEY_ID'],
      secretKey: env['AWS_SECRET_ACCESS_KEY'],
      sessionToken: env['AWS_SESSION_TOKEN'],
    }),
    ...given,
  })
  if (!parsed.success) {
    const problems = parsed.error.issues.map(({ path, message }) => [...path, message].join(': '))
    throw new UsageError(`invalid S3 settings in ${file ?? '--s3-config'}: ${problems.join('; ')}`)
  }
  const { ca } = parsed.data
  return { ...parsed.data, ca: ca && readCertificates(resolve(dirname(file ?? '.'), ca)) }
}

function readCertificates(file: string): string {
  const text = readText(file)
  if (text.includes('CERTIFICATE-----')) return text
  throw new UsageError(`${file} holds no certificate in PEM format`)
}

function readText(file: string): string {
  try {
    return decodeSavedText(readFileSync(file))
  } catch (error) {
    throw new UsageError(`${file} could not be read: ${messageOf(error)}`)
  }
}
