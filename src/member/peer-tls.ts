/** The settings that a member process uses toward its peers and name servers. They follow reloads and the certificate. */
import { isDeepStrictEqual } from 'node:util'
import type { BrokerConfig, PeerTlsConfig } from '../config/config.ts'
import type { PeerTls } from '../dledger/peers/index.ts'
import type { CertificateSource } from '../rpc/tls/certificate-holder.ts'
import { memberCertificateFault } from '../rpc/tls/member-certificate.ts'

export class MemberPeerTls {
  readonly #group: { readonly cluster: string; readonly group: string }
  readonly #certificates: CertificateSource
  #config: PeerTlsConfig
  #current: PeerTls | undefined
  #listener: () => void = () => undefined

  /** `certificates` may be started later. */
  constructor({ cluster, group, peerTls }: BrokerConfig, certificates: CertificateSource) {
    this.#group = { cluster, group }
    this.#certificates = certificates
    this.#config = peerTls
    certificates.onChange(() => this.#update())
  }

  /** `undefined` in mode `off`. */
  get current(): PeerTls | undefined {
    return this.#current
  }

  /** Calls `listener` now and after each change. It replaces the previous listener. */
  follow(listener: () => void): void {
    this.#listener = listener
    listener()
  }

  /** Applies a reloaded section, after the certificate that goes with it. */
  set(config: PeerTlsConfig): void {
    if (isDeepStrictEqual(config, this.#config)) return
    this.#config = config
    this.#update()
  }

  #update(): void {
    const { mode, names = [] } = this.#config
    const { cert, key, ca } = this.#certificates.current
    const rule = { ...this.#group, names }
    this.#current =
      mode === 'off' || ca === undefined
        ? undefined
        : { mode, credentials: { cert, key, ca }, names, certificateFault: (one) => memberCertificateFault(one, rule) }
    this.#listener()
  }
}
