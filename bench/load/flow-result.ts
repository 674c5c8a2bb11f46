/** What the load generator with receivers tells at the end of a run, as one JSON line. */
import type { Latencies } from '../../src/load/histogram.ts'

/** Of the measured seconds, but for `failed`, which counts the whole run. */
export interface FlowResult {
  readonly event: 'result'
  readonly seconds: number
  /** Acknowledged messages. */
  readonly messages: number
  readonly sentPerSecond: number
  readonly ackedPerSecond: number
  /** Messages a second in each tenth of a topic that was emptied; none when messages were sent meanwhile. */
  readonly perSecondOfTenths: readonly number[]
  /** From due to be sent until received, of the messages that the generator sent itself. */
  readonly latencyMs: Latencies
  /** Calls that did not do what they should. */
  readonly failed: number
  /** CPU time of the generator. */
  readonly cpuMicrosPerMessage: number
  /** The last reason for such a call; empty when there was none. */
  readonly lastError: string
}
