/**
 * Makes two runs of the stories comparable. A value that differs from run to run is replaced by its relation to the
 * rest of its story: a time by its period, and an id by the stage that showed it first. Pure.
 */
import { addressBytes } from '../../../../src/messaging/classic/message/address.ts'

type Fields = Readonly<Record<string, string>>

/** A line that Story.java prints. */
export type Line = { readonly story: string } & (
  | { readonly period: string; readonly startMs: number }
  | { readonly stage: string; readonly fields: Fields }
)

export interface Recording {
  readonly broker: string
  readonly lines: readonly Line[]
}

/** `stage` begins with its story, as in `retry: attempt 2`. A field that a side lacks is `ABSENT`. */
export interface Difference {
  readonly stage: string
  readonly field: string
  readonly apache: string
  readonly dledger: string
}

export const ABSENT = 'absent'

const TIME = /^\d{13}$/
const ID = /^[0-9A-F]{32,}$|^[0-9a-f-]{36}$/
const ADDRESS = /^[\d.]+:\d+$/
const OFFSET_FIELDS = ['commitLogOffset', 'preparedTransactionOffset']

/** The differences, and the number of fields that were compared. A stage that one side lacks is one difference. */
export function compare(
  apache: Recording,
  dledger: Recording,
): { differences: Difference[]; fields: number } {
  const [theirs, ours] = [stagesOf(apache), stagesOf(dledger)]
  const differences: Difference[] = []
  let fields = 0
  for (const stage of new Set([...theirs.keys(), ...ours.keys()])) {
    const [one = {}, other = {}] = [theirs.get(stage), ours.get(stage)]
    const names = one['outcome'] === other['outcome'] ? Object.keys({ ...one, ...other }) : ['outcome']
    for (const field of names) {
      const difference = { stage, field, apache: one[field] ?? ABSENT, dledger: other[field] ?? ABSENT }
      if (difference.apache !== difference.dledger) differences.push(difference)
      fields++
    }
  }
  return { differences, fields }
}

function stagesOf({ broker, lines }: Recording): Map<string, Fields> {
  const stages = new Map<string, Fields>()
  for (const story of new Set(lines.map((line) => line.story))) {
    const own = lines.filter((line) => line.story === story)
    const relations = new Relations(broker, own)
    for (const line of own) {
      if (!('stage' in line)) continue
      const stage = `${story}: ${line.stage}`
      if (stages.has(stage)) throw new Error(`"${stage}" was observed twice`)
      stages.set(stage, relations.of(line.stage, line.fields))
    }
  }
  return stages
}

/** The volatile values of one story. */
class Relations {
  readonly #broker: string
  /** An offset id is the broker's address and a commit log offset. */
  readonly #offsetIdPrefix: string
  readonly #periods: readonly { readonly period: string; readonly startMs: number }[]
  readonly #names = new Map<string, string>()
  /** By commit log offset. */
  readonly #sizes = new Map<string | undefined, string>()

  constructor(broker: string, lines: readonly Line[]) {
    const [host = '', port] = broker.split(':')
    this.#broker = broker
    this.#offsetIdPrefix = Buffer.from(addressBytes(host, Number(port)))
      .toString('hex')
      .toUpperCase()
    this.#periods = lines.filter((line) => 'period' in line)
  }

  of(stage: string, fields: Fields): Fields {
    const relation = (field: string, value: string): string => {
      if (field === 'storeSize') return this.#size(fields['commitLogOffset'], value)
      if (OFFSET_FIELDS.includes(field) && value !== '0') return this.#name('offset', value, stage)
      // The result of a batch lists its ids, and a pop receipt has times among its parts.
      return value.replace(/[^, ]+/g, (part) => this.#relate(part, stage))
    }
    return Object.fromEntries(Object.entries(fields).map(([field, value]) => [field, relation(field, value)]))
  }

  #relate(value: string, stage: string): string {
    if (TIME.test(value)) {
      return `<time in ${this.#periods.findLast(({ startMs }) => startMs <= Number(value))?.period}>`
    }
    if (value === this.#broker) return '<broker>'
    // A client can reconnect at any time.
    if (ADDRESS.test(value)) return value.replace(/:[1-9]\d*$/, ':<port of the client>')
    if (!ID.test(value)) return value
    if (!value.startsWith(this.#offsetIdPrefix)) return this.#name('id', value, stage)
    return `<broker>${this.#name('offset', String(BigInt(`0x${value.slice(-16)}`)), stage)}`
  }

  #name(kind: string, value: string, stage: string): string {
    const known = this.#names.get(value)
    if (known !== undefined) return known
    const taken = new Set(this.#names.values())
    let name = `<${kind} of ${stage}>`
    for (let n = 2; taken.has(name); n++) name = `<${kind} ${n} of ${stage}>`
    this.#names.set(value, name)
    return name
  }

  /** The size depends on the properties, which are compared one by one. Every read of a record must agree on it. */
  #size(offset: string | undefined, size: string): string {
    if (!this.#sizes.has(offset)) this.#sizes.set(offset, size)
    return this.#sizes.get(offset) === size ? '<size of the record>' : '<another size>'
  }
}
