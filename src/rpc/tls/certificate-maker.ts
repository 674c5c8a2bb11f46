/**
 * Signs certificates in a child process. The X.509 library and its memory end with that process, so a member does not
 * hold them between renewals.
 */
import { execFile } from 'node:child_process'
import { createPrivateKey, type KeyObject } from 'node:crypto'
import { createRequire } from 'node:module'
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

/** The request arrives on standard input, because it holds a private key and arguments are visible to other users. */
const PROGRAM = `
  import { createRequire } from 'node:module'
  import { text } from 'node:stream/consumers'
  const { library, content, issuerCert, signingKey, algorithm, notBeforeMs, notAfterMs } = JSON.parse(await text(process.stdin))
  const x509 = createRequire(library)(library)
  const { SubjectKeyIdentifierExtension: SubjectKeyId, AuthorityKeyIdentifierExtension: AuthorityKeyId, KeyUsageFlags } = x509
  const original = content.type === 'copy' ? new x509.X509Certificate(content.cert) : undefined
  const issuer = issuerCert === undefined ? undefined : new x509.X509Certificate(issuerCert)
  const subject = original?.subjectName ?? new x509.Name([{ CN: [{ utf8String: content.commonName }] }])
  const publicKey = original?.publicKey ?? new x509.PublicKey(content.publicKey)
  const keyIdOf = async (cert, key) => (cert?.getExtension(SubjectKeyId) ?? (await SubjectKeyId.create(key))).keyId
  const extensions = {
    copy: () => original.extensions.filter((one) => !(one instanceof SubjectKeyId || one instanceof AuthorityKeyId)),
    authority: () => [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
    ],
    leaf: () => [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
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
  process.stdout.write(made.toString('pem') + '\\n')
`

const CURVES = new Map([
  ['prime256v1', { namedCurve: 'P-256', hash: 'SHA-256' }],
  ['secp384r1', { namedCurve: 'P-384', hash: 'SHA-384' }],
  ['secp521r1', { namedCurve: 'P-521', hash: 'SHA-512' }],
])

/** The PEM certificate, with a random serial number and both key identifiers. Rejects when the process fails. */
export async function signCertificate({ issuer, ...request }: SigningRequest): Promise<string> {
  const key = createPrivateKey(issuer.key)
  const input = JSON.stringify({
    ...request,
    library: createRequire(import.meta.url).resolve('@peculiar/x509'),
    issuerCert: issuer.cert,
    signingKey: key.export({ type: 'pkcs8', format: 'der' }).toString('base64'),
    algorithm: signingAlgorithm(key),
  })
  const options = { timeout: SIGNING_MS_MAX }
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', PROGRAM], options)
  // If the process dies before it reads, its exit status reports the failure.
  running.child.stdin?.on('error', () => undefined).end(input)
  const { stdout } = await running.catch((cause: unknown) => {
    throw new Error('the process that signs certificates failed', { cause })
  })
  return stdout
}

/** In the terms of the Web Crypto API. */
function signingAlgorithm({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject): Record<string, string> {
  if (asymmetricKeyType === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }
  const curve = CURVES.get(asymmetricKeyDetails?.namedCurve ?? '')
  if (curve === undefined) throw new Error('signing needs an RSA, P-256, P-384 or P-521 key')
  return { name: 'ECDSA', ...curve }
}
