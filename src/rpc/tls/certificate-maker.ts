/**
 * Signs certificates in a child process. The X.509 library and its memory end with that process, so a member does not
 * hold them between renewals.
 */
import { execFile } from 'node:child_process'
import { createPrivateKey, type KeyObject } from 'node:crypto'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

const SIGNING_MS_MAX = 120_000

/** A private key and its certificate, PEM. */
export interface CertificatePair {
  readonly key: string
  readonly cert: string
}

/** A subject alternative name. */
export interface AltName {
  readonly type: 'dns' | 'ip' | 'url'
  readonly value: string
}

/** The content of a certificate, apart from its validity period and key identifiers. */
export type CertificateContent =
  | { readonly type: 'authority'; readonly commonName: string; readonly publicKey: string }
  | {
      readonly type: 'leaf'
      readonly commonName: string
      readonly publicKey: string
      readonly usages: readonly ('serverAuth' | 'clientAuth')[]
      readonly altNames: readonly AltName[]
    }
  /** The subject, public key and extensions of an existing certificate. */
  | { readonly type: 'copy'; readonly cert: string }

/** Without `issuer.cert`, the certificate is self-signed. */
export interface SigningRequest {
  readonly content: CertificateContent
  readonly issuer: { readonly key: string; readonly cert?: string }
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

/** Requests arrive on standard input, because they hold a private key and arguments are visible to other users. */
const PROGRAM = `
require(process.argv[1])
const x509 = require(process.argv[2])
serve()
async function serve() {
  for await (const line of require('node:readline').createInterface(process.stdin))
    process.stdout.write(JSON.stringify(await sign(JSON.parse(decodeURIComponent(line)))) + '\\n')
}
async function sign({ content, issuerCert, signingKey, algorithm, notBeforeMs, notAfterMs }) {
  const { SubjectKeyIdentifierExtension: SubjectKeyId, AuthorityKeyIdentifierExtension: AuthorityKeyId, KeyUsageFlags } = x509
  const original = content.type === 'copy' ? new x509.X509Certificate(content.cert) : undefined
  const issuer = issuerCert === undefined ? undefined : new x509.X509Certificate(issuerCert)
  const subject = original?.subjectName ?? new x509.Name([{ CN: [{ utf8String: content.commonName }] }])
  const publicKey = original?.publicKey ?? new x509.PublicKey(content.publicKey)
  const keyIdOf = async (cert, key) => (cert?.getExtension(SubjectKeyId) ?? (await SubjectKeyId.create(key))).keyId
  const keyExchange = publicKey.algorithm.name.startsWith('RSA') ? KeyUsageFlags.keyEncipherment : 0
  const extensions = {
    copy: () => original.extensions.filter((one) => !(one instanceof SubjectKeyId || one instanceof AuthorityKeyId)),
    authority: () => [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
    ],
    leaf: () => [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.digitalSignature | keyExchange, true),
      new x509.ExtendedKeyUsageExtension(content.usages.map((usage) => x509.ExtendedKeyUsage[usage])),
      ...(content.altNames.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(content.altNames)]),
    ],
  }[content.type]()
  const keyId = await keyIdOf(original, publicKey)
  const issuerKeyId = issuer === undefined ? keyId : await keyIdOf(issuer, issuer.publicKey)
  const made = await x509.X509CertificateGenerator.create({
    subject,
    issuer: issuer?.subjectName ?? subject,
    notBefore: new Date(notBeforeMs),
    notAfter: new Date(notAfterMs),
    publicKey,
    signingKey: await crypto.subtle.importKey('pkcs8', Buffer.from(signingKey, 'base64'), algorithm, false, ['sign']),
    signingAlgorithm: algorithm,
    extensions: [...extensions, new SubjectKeyId(keyId), new AuthorityKeyId(issuerKeyId)],
  })
  return made.toString('pem') + '\\n'
}`

const CURVES = new Map([
  ['prime256v1', { namedCurve: 'P-256', hash: 'SHA-256' }],
  ['secp384r1', { namedCurve: 'P-384', hash: 'SHA-384' }],
  ['secp521r1', { namedCurve: 'P-521', hash: 'SHA-512' }],
])

/** One signing process, from the first request until the disposal. Starting it costs far more than a signature. */
export class Signer implements AsyncDisposable {
  readonly #onRequest: () => void
  #process: ReturnType<typeof startProcess> | undefined

  /** `onRequest` is called after each request has been sent. */
  constructor(onRequest: () => void = () => {}) {
    this.#onRequest = onRequest
  }

  /** The PEM certificate, with a random serial number and both key identifiers. Rejects when the process fails. */
  readonly sign = async ({ issuer, ...request }: SigningRequest): Promise<string> => {
    const key = createPrivateKey(issuer.key)
    const input = JSON.stringify({
      ...request,
      issuerCert: issuer.cert,
      signingKey: key.export({ type: 'pkcs8', format: 'der' }).toString('base64'),
      algorithm: signingAlgorithm(key),
    })
    this.#process ??= startProcess()
    const { stdin, replies, ended } = this.#process
    // JSON leaves the Unicode line separators unescaped.
    stdin?.write(`${encodeURIComponent(input)}\n`)
    this.#onRequest()
    const reply = await Promise.race([replies?.next(), ended.then(() => undefined)])
    if (reply?.done === false) return JSON.parse(reply.value) as string
    throw new Error('the process that signs certificates failed', { cause: await ended })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process?.stdin?.end()
    await this.#process?.ended
  }
}

/** Signs one certificate in a process of its own. */
export async function signCertificate(request: SigningRequest): Promise<string> {
  await using signer = new Signer()
  return await signer.sign(request)
}

/** scripts/bundle.mjs writes each library as one file beside the bundled programs. */
function libraryPath(name: string, bundle: string): string {
  const bundled = fileURLToPath(new URL(bundle, import.meta.url))
  return existsSync(bundled) ? bundled : createRequire(import.meta.url).resolve(name)
}

function startProcess() {
  // The X.509 library needs the polyfill to be loaded first.
  const libraries = [
    libraryPath('reflect-metadata', 'reflect.cjs'),
    libraryPath('@peculiar/x509', 'x509.cjs'),
  ]
  const args = ['--input-type=commonjs', '--eval', PROGRAM, ...libraries]
  const running = promisify(execFile)(process.execPath, args, { timeout: SIGNING_MS_MAX })
  const { stdin, stdout } = running.child
  // If the process dies before it reads, its exit status reports the failure.
  stdin?.on('error', () => undefined)
  const replies = stdout ? createInterface(stdout)[Symbol.asyncIterator]() : undefined
  return { stdin, replies, ended: running.catch((error: unknown) => error) }
}

/** In the terms of the Web Crypto API. */
function signingAlgorithm({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject): Record<string, string> {
  if (asymmetricKeyType === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }
  const curve = CURVES.get(asymmetricKeyDetails?.namedCurve ?? '')
  if (curve === undefined) throw new Error('signing needs an RSA, P-256, P-384 or P-521 key')
  return { name: 'ECDSA', ...curve }
}
