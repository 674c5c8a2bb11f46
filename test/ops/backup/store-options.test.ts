/** How commands name a bucket. Opening one sends no request, and a listing goes to a local server. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openStore } from '../../../src/ops/backup/store-options.ts'
import { parseLocation } from '../../../src/ops/restore/backup-source.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

const ENV = { AWS_ENDPOINT_URL: 'https://s3.invalid', AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' }

test.each(Object.keys(ENV))('%s has no default', async (name) => {
  await expect(openStore('s3://b', {}, { ...ENV, [name]: undefined })).rejects.toThrow(name)
})

test.each(['s3://', 'gs://b', 's3://a:b@c', 's3://b//p', 's3://b/../p'])('%s is refused', async (url) => {
  await expect(openStore(url, {}, ENV)).rejects.toThrow('must be s3://BUCKET')
})

test.each(['s3:/b/p', 's3:b', 's3//b', 'S3:\\\\b', ' s3://b'])(
  '%j does not become a local directory',
  async (url) => {
    await expect(openStore(url, {}, ENV)).rejects.toThrow('must be s3://BUCKET')
    expect((await openStore(`./${url}`, {}, ENV)).path).toBe(`./${url}`)
  },
)

test.each([
  ['{ region:hidden }', /a key without ": " at line 1, column 3$/],
  ['secretKey: !hidden', /starts with ! at line 1, column 12$/],
  ['accessKey: a', /"secretKey" is missing.*if the file has no accessKey$/],
])('the error for the S3 settings %j names the cause', async (text, cause) => {
  const s3Config = join(temporaryDirectory(), 's3.yaml')
  writeFileSync(s3Config, text)
  await expect(openStore('s3://b', { s3Config }, ENV)).rejects.toThrow(cause)
})

test('an empty or wrong key file never means no encryption', async () => {
  await expect(openStore('d', { backupKeyFile: '' }, {})).rejects.toThrow('cannot be read')
  await expect(openStore('d', {}, { DLEDGER_BACKUP_KEY_FILE: import.meta.filename })).rejects.toThrow(
    '64 hexadecimal',
  )
})

test('a key file may be saved as UTF-16', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-key-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const backupKeyFile = join(directory, 'backup.key')
  writeFileSync(backupKeyFile, `\uFEFF${'ab'.repeat(32)}\r\n`, 'utf16le')
  await expect(openStore(directory, { backupKeyFile }, {})).resolves.toMatchObject({ path: directory })
})

test('a URL names no host, and may end with a slash', async () => {
  expect((await openStore('s3://b/p/', {}, ENV)).child('g').path).toBe('s3://b/p/g')
  expect(['s3://b', 'vm1:s3://b', 'vm1://b'].map(parseLocation)).toEqual([
    { host: undefined, path: 's3://b' },
    { host: 'vm1', path: 's3://b' },
    { host: 'vm1', path: '//b' },
  ])
})

test.for([
  ['b', { addressing: 'virtual', endpoint: 'http://127.0.0.1:1' }, 'addressing: path'],
  ['b', { addressing: 'virtual', endpoint: 'http://[::1]' }, 'addressing: path'],
  ['B', { addressing: 'virtual' }, 'addressing: path'],
  ['b', { ca: 's3.yaml' }, 'no certificate'],
] as const)('bucket %s with %j is refused', async ([bucket, settings, text]) => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-s3-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const s3Config = join(directory, 's3.yaml')
  writeFileSync(s3Config, JSON.stringify(settings))
  await expect(openStore(`s3://${bucket}/p`, { s3Config }, ENV)).rejects.toThrow(text)
})

test.each([
  [{}, {}, 'Credential=a/DATE/us-east-1/'],
  [{ AWS_DEFAULT_REGION: 'd' }, {}, 'Credential=a/DATE/d/'],
  [{ AWS_DEFAULT_REGION: 'd', AWS_REGION: 'r', AWS_SESSION_TOKEN: 't' }, {}, 'Credential=a/DATE/r/ t'],
  [
    { AWS_REGION: 'r', AWS_SESSION_TOKEN: 't' },
    { region: 'f', accessKey: 'k', secretKey: 's' },
    'Credential=k/DATE/f/',
  ],
])('the environment %j and the file %j sign as %s', async (env, settings, expected) => {
  const signatures: string[] = []
  const server = createServer(({ headers }, response) => {
    const credential = /Credential=(\w+)\/\d+\/([\w-]+\/)/.exec(headers.authorization ?? '')
    signatures.push(
      `Credential=${credential?.[1]}/DATE/${credential?.[2]} ${String(headers['x-amz-security-token'] ?? '')}`.trim(),
    )
    response.end('<ListBucketResult></ListBucketResult>')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const s3Config = join(temporaryDirectory(), 's3.yaml')
  writeFileSync(s3Config, JSON.stringify(settings))
  const endpoint = {
    AWS_ENDPOINT_URL: 'invalid',
    AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${server.address().port}`,
  }
  await (
    await openStore('s3://b', {}, { ...ENV, ...endpoint, ...env, DLEDGER_S3_CONFIG: s3Config })
  ).children()
  expect(signatures).toEqual([expected])
})

test.each(['secretKey: [hidden', 'hidden', ''])(
  'the S3 settings %j are refused without being quoted',
  async (text) => {
    const s3Config = join(temporaryDirectory(), 's3.yaml')
    writeFileSync(s3Config, text)
    await expect(openStore('s3://b', { s3Config }, ENV)).rejects.toThrow(
      /^invalid S3 settings in \S+ (?!.*hidden).*$/,
    )
  },
)
