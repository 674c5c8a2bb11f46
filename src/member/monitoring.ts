/**
 * The metrics listener of a member process. It opens before storage does and stays open while the member recovers or
 * is reopened, so that a liveness probe does not kill a long recovery.
 */
import type { Clock, Logger } from '../base/ports.ts'
import type { BrokerConfig } from '../config/config.ts'
import { type MetricsEndpoint, startMetricsEndpoint } from '../http/metrics-endpoint.ts'
import { addressOf } from '../routing/peer-link.ts'
import { bindEndpoint } from './listen-addresses.ts'

/** What an open member reports. */
export interface Monitored {
  metrics(): string
  /** Why it cannot serve clients; `undefined` when it can. */
  unready(): string | undefined
  /** A connection to the listener was closed because there are too many. */
  refused(): void
}

export class Monitoring {
  /** The open member, or the reason why there is none. */
  #source: Monitored | string = 'the member is starting: it recovers its log and tables'
  #endpoint: MetricsEndpoint | undefined

  /** Listens on `listen.metrics`, if that is set. Rejects with CONFIG_INVALID when the address cannot be used. */
  async listen(config: BrokerConfig, clock: Clock, logger: Logger): Promise<void> {
    if (config.listen.metrics === undefined) return
    const endpoint = await bindEndpoint(config, 'metrics', config.listen.metrics, { clock, logger })
    this.#endpoint = await startMetricsEndpoint(
      addressOf(endpoint),
      () => (typeof this.#source === 'string' ? undefined : this.#source.metrics()),
      () => (typeof this.#source === 'string' ? undefined : this.#source.refused()),
      () => (typeof this.#source === 'string' ? this.#source : this.#source.unready()),
    )
  }

  /** Reports on this member from now on. */
  attach(member: Monitored): void {
    this.#source = member
  }

  /** Reports `reason` until a member is attached. */
  detach(reason: string): void {
    this.#source = reason
  }

  async close(): Promise<void> {
    await this.#endpoint?.close()
  }
}
