/** The file operations of `cert`. Each returns the sentence that reports it, and none ever replaces a private key. */
import { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { chmod, chown, realpath, stat } from 'node:fs/promises'
import { basename, dirname, format, join, parse } from 'node:path'
import {
  type CertificateSubject,
  createAuthority,
  issueCertificate,
  renewAuthority,
  renewCertificate,
} from '../../rpc/tls/authority.ts'
import type { CertificatePair } from '../../rpc/tls/certificate-maker.ts'
import {
  parseAuthority,
  parseCertificates,
  pemError,
  readPemFile,
  replacePemFile,
  writeCertificatePair,
} from '../../rpc/tls/pem-files.ts'
import { isIssuedBy } from '../../rpc/tls/tls-material.ts'
import { notAfterMs, timeText } from '../../rpc/tls/validity.ts'
import { UsageError } from '../exit-codes.ts'
import { keyHashOf, parseRevokedKeys, REVOKED_FILE } from '../../rpc/tls/revoked-keys.ts'

const CERTIFICATE_BLOCK = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g

/** The options `--ca` and `--ca-key`. */
export interface AuthorityPaths {
  readonly ca: string
  readonly caKey?: string
}

/** Creates a CA in `OUT.crt` and `OUT.key`. */
export function writeAuthority(cluster: string, out: string, days: number, isRsa = false): Promise<string> {
  return writeNew(out, () => createAuthority(cluster, Date.now(), days, { isRsa }))
}

/** Issues a certificate into `OUT.crt` and `OUT.key`. */
export function writeIssued(
  subject: CertificateSubject,
  paths: AuthorityPaths,
  out: string,
  days: number,
): Promise<string> {
  return writeNew(out, async () => issueCertificate(await readAuthority(paths), subject, Date.now(), days))
}

/** Renews the first certificate of a file, or the CA in a bundle. The rest of the file, its owner and its mode stay. */
export async function renewFile(
  path: string,
  paths: AuthorityPaths,
  days: number | undefined,
): Promise<string> {
  const authority = await readAuthority(paths)
  const issuer = new X509Certificate(authority.cert)
  const file = await readPemFile('the certificate', path)
  const certificates = parseCertificates(file)
  const [first] = certificates
  const old =
    (first.ca ? certificates.find((one) => one.publicKey.equals(issuer.publicKey)) : undefined) ?? first
  if (!isIssuedBy(old, issuer)) throw pemError(file, `was not issued by the CA in ${paths.ca}`)
  const list = join(dirname(paths.ca), REVOKED_FILE)
  if (existsSync(list) && parseRevokedKeys(await readPemFile('the list', list)).has(keyHashOf(old)))
    throw pemError(file, `has a key that ${list} revokes; issue a new certificate, which gets a new key`)
  const renewed = old.publicKey.equals(issuer.publicKey)
    ? await renewAuthority(authority, Date.now(), days)
    : await renewCertificate(authority, old.toString(), Date.now(), days)
  const text = file.text.replace(CERTIFICATE_BLOCK, (block) =>
    new X509Certificate(block).raw.equals(old.raw) ? renewed.trimEnd() : block,
  )
  if (text === file.text)
    throw pemError(file, 'is not a plain PEM certificate; convert it with "openssl x509"')
  const target = await realpath(path)
  const { mode, uid, gid } = await stat(target)
  await replacePemFile(target, text, mode)
  await chmod(target, mode)
  if (process.getuid?.() === 0) await chown(target, uid, gid)
  return `Renewed ${path}, ${validUntil(renewed)}.`
}

async function writeNew(out: string, create: () => Promise<CertificatePair>): Promise<string> {
  const prefix = out.replace(/\.(?:crt|key|pem)$/, '')
  if (/(?:^|\/)\.{0,2}$/.test(prefix))
    throw new UsageError('--out needs a file name without its extension, such as pki/vm1')
  const existing = [`${prefix}.crt`, `${prefix}.key`].find((path) => existsSync(path))
  if (existing !== undefined)
    throw new UsageError(`${existing} exists and was not changed; choose another --out, or use "cert renew"`)
  const pair = await create()
  await writeCertificatePair(dirname(prefix), basename(prefix), pair)
  return `Wrote ${prefix}.crt and ${prefix}.key, ${validUntil(pair.cert)}.`
}

async function readAuthority({ ca, caKey }: AuthorityPaths): Promise<CertificatePair> {
  const keyPath = caKey ?? format({ ...parse(ca), base: '', ext: '.key' })
  return parseAuthority(await readPemFile('--ca', ca), await readPemFile('--ca-key', keyPath))
}

function validUntil(cert: string): string {
  return `valid until ${timeText(notAfterMs(new X509Certificate(cert)))}`
}
