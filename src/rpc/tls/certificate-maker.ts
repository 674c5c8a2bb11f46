/**
 * Signs certificates in a process of its own. What that takes, the library and its memory, ends with the process: a
 * member needs it once in a year and would hold 17 MB for it.
 */
import { execFile } from 'node:child_process'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { generate } from 'selfsigned'

/** What the library is told about a certificate, but for its name and its key. */
export type CertificateOptions = NonNullable<Parameters<typeof generate>[1]>

/** A private key and its certificate, PEM. */
export interface CertificatePair {
  readonly key: string
  readonly cert: string
}

/** Told by its input, which holds a private key: arguments are seen by everybody on the machine. */
const PROGRAM = `
  import { text } from 'node:stream/consumers'
  const { library, commonName, options } = JSON.parse(await text(process.stdin), (key, value) =>
    key.endsWith('Date') ? new Date(value) : value)
  const { generate } = await import(library)
  const made = await generate([{ name: 'commonName', value: commonName }], options)
  process.stdout.write(JSON.stringify({ key: made.private, cert: made.cert }))
`

/** A new P-256 key with its certificate, signed by `options.ca` or by itself. Rejects when the process fails. */
export async function makeCertificate(
  commonName: string,
  options: CertificateOptions,
): Promise<CertificatePair> {
  const library = pathToFileURL(createRequire(import.meta.url).resolve('selfsigned')).href
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', PROGRAM])
  const key: CertificateOptions = { keyType: 'ec', curve: 'P-256', algorithm: 'sha256' }
  running.child.stdin?.end(JSON.stringify({ library, commonName, options: { ...key, ...options } }))
  return JSON.parse((await running).stdout) as CertificatePair
}
