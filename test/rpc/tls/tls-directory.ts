/** A temporary directory of PEM files, and the `openssl` program as an independent judge of them. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export class TlsDirectory implements Disposable {
  readonly path = mkdtempSync(join(tmpdir(), 'tls-'))

  file(name: string): string {
    return join(this.path, name)
  }

  /** Returns the path. */
  write(name: string, content: string | Buffer): string {
    writeFileSync(this.file(name), content, { mode: 0o600 })
    return this.file(name)
  }

  read(name: string): string {
    return readFileSync(this.file(name), 'utf8')
  }

  /** Runs `openssl` in the directory and returns whether it succeeded. Arguments are separated by spaces. */
  openssl(command: string): boolean {
    const { error, status } = spawnSync('openssl', command.split(' '), { cwd: this.path })
    if (error !== undefined) throw error
    return status === 0
  }

  /** Whether `openssl verify -x509_strict` accepts the certificate. */
  verifies(cert: string, ca: string, purpose: string): boolean {
    this.write('verify.crt', cert)
    this.write('verify-ca.crt', ca)
    return this.openssl(
      `verify -x509_strict -check_ss_sig -purpose ${purpose} -CAfile verify-ca.crt verify.crt`,
    )
  }

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true })
  }
}
