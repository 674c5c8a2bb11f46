/** The totals of a campaign over its seeds: hours, operations, faults and rare states. */
import { OPERATIONS_PER_SECOND_MIN, faultCount, type Sums } from './coverage-targets.ts'
import { type AnyVerdict, isServiceKind, type Kind } from './campaign.ts'
import { Tally } from '../shared/tally.ts'

const HOUR_MS = 3_600_000
const RINGS = ['core', 'node', 'service'] as const

/** The coverage targets apply only to the first two rings. */
type AnyRing = (typeof RINGS)[number]

class RingSummary {
  seeds = 0
  simulatedMs = 0
  countedMs = 0
  answered = 0
  committed = 0
  events = 0
  readonly tally = new Tally()

  get counts(): Readonly<Record<string, number>> {
    return this.tally.all
  }

  add({ simulatedMs, faultyMs, answered, committed, events, tally }: AnyVerdict): void {
    this.seeds++
    this.simulatedMs += simulatedMs
    if (answered / (simulatedMs / 1000) >= OPERATIONS_PER_SECOND_MIN) this.countedMs += faultyMs
    this.answered += answered
    this.committed += committed
    this.events += events
    this.tally.join(tally)
  }
}

export class Summary implements Sums {
  readonly #start = performance.now()
  readonly rings: Readonly<Record<AnyRing, RingSummary>> = {
    core: new RingSummary(),
    node: new RingSummary(),
    service: new RingSummary(),
  }
  twice = 0

  add(kind: Kind, verdict: AnyVerdict, twice: boolean): void {
    const ring = isServiceKind(kind) ? 'service' : kind
    this.rings[ring === 'node' || ring === 'service' ? ring : 'core'].add(verdict)
    if (twice) this.twice++
  }

  get seeds(): number {
    return RINGS.reduce((sum, ring) => sum + this.rings[ring].seeds, 0)
  }

  /** Simulated hours that count (`coverage-targets.ts`). */
  get hours(): number {
    return (this.rings.core.countedMs + this.rings.node.countedMs) / HOUR_MS
  }

  /** One line per fault, rare state and ring, and one for the total. */
  get lines(): readonly string[] {
    const rings = RINGS.filter((ring) => this.rings[ring].seeds > 0)
    const seconds = (performance.now() - this.#start) / 1000
    const names = [...new Set(rings.flatMap((ring) => Object.keys(this.rings[ring].counts)))].sort()
    const count = (ring: AnyRing, name: string): string =>
      String(this.rings[ring].counts[name] ?? '-').padStart(9)
    return [
      rings.map((ring) => ring.padStart(9)).join(' '),
      ...names.map((name) => `${rings.map((ring) => count(ring, name)).join(' ')} ${name}`),
      ...rings.map((ring) => ringLine(ring, this.rings[ring])),
      `${this.seeds} seeds, ${this.twice} of them twice, ${this.hours.toFixed(1)} simulated hours that count and ${faultCount(this.rings)} faults in ${seconds.toFixed(0)} s`,
    ]
  }
}

function ringLine(ring: AnyRing, sums: RingSummary): string {
  const { seeds, simulatedMs, countedMs, answered, committed, events } = sums
  const hours = (simulatedMs / HOUR_MS).toFixed(1)
  const pace = (answered / Math.max(1, simulatedMs / 1000)).toFixed(1)
  return `ring ${ring}: ${seeds} seeds, ${hours} simulated hours, ${(countedMs / HOUR_MS).toFixed(1)} of them with ${OPERATIONS_PER_SECOND_MIN} operations a second and a fault each minute; ${answered} operations of clients (${pace} a second), ${committed} entries committed, ${events} events`
}
