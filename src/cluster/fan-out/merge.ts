/** The building blocks for merging the answers of several broker groups. Pure. */
import type { Coverage } from '../../rpc/generated/admin-types.ts'
import type { ServingMembers } from '../../admin/broker-admin.ts'
import { namesOf, type Part } from './fan-out.ts'

/** The copies of one object, one for each group that has it. */
export type Copies<Value> = readonly [Part<Value>, ...Part<Value>[]]

/** The items of all groups, each with the name of its group. */
export function tagged<Value, Item>(
  parts: readonly Part<Value>[],
  itemsOf: (value: Value) => readonly Item[],
): (Item & { readonly brokerGroup: string })[] {
  return parts.flatMap(({ group, value }) => itemsOf(value).map((item) => ({ ...item, brokerGroup: group })))
}

/** The items of all groups, collected by key and sorted by it. */
export function copiesBy<Value, Item>(
  parts: readonly Part<Value>[],
  itemsOf: (value: Value) => readonly Item[],
  keyOf: (item: Item) => string,
): Copies<Item>[] {
  const byKey = new Map<string, Copies<Item>>()
  for (const { group, value } of parts) {
    for (const item of itemsOf(value)) {
      const known = byKey.get(keyOf(item))
      const copy = { group, value: item }
      byKey.set(keyOf(item), known === undefined ? [copy] : [...known, copy])
    }
  }
  return [...byKey].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, copies]) => copies)
}

export function sumOf<Value>(parts: readonly Part<Value>[], numberOf: (value: Value) => number): number {
  return parts.reduce((sum, { value }) => sum + numberOf(value), 0)
}

export function maxOf<Value>(parts: readonly Part<Value>[], numberOf: (value: Value) => number): number {
  return Math.max(0, ...parts.map(({ value }) => numberOf(value)))
}

export function minOf<Value>(parts: Copies<Value>, numberOf: (value: Value) => number): number {
  return Math.min(...parts.map(({ value }) => numberOf(value)))
}

/** A warning if the copies of an object, such as `topic "orders"`, do not all have the settings of the first. */
export function differences<Value>(
  what: string,
  [first, ...rest]: Copies<Value>,
  settingsOf: (value: Value) => unknown,
): string[] {
  const shown = JSON.stringify(settingsOf(first.value))
  const others = rest.filter(({ value }) => JSON.stringify(settingsOf(value)) !== shown)
  if (others.length === 0) return []
  return [
    `${what} has different settings in ${namesOf(others)} than in ${first.group}, whose settings are shown`,
  ]
}

/**
 * Keeps the warnings of `differences` whose object the caller may see. Each group filters its own answer, but the policy
 * of the member that merges them can be stricter.
 */
export function visibleCoverage(coverage: Coverage, sees: (name: string) => boolean): Coverage {
  const warnings = coverage.warnings.filter((warning) => {
    const name = /"([^"]+)"/.exec(warning)?.[1]
    return name === undefined || sees(name)
  })
  return { ...coverage, warnings }
}

/** The response to a change. Member ids are unique only within a group, so those of other groups become warnings. */
export function mergeServing(
  ownGroup: string,
  parts: readonly Part<ServingMembers>[],
): ServingMembers & { readonly coverage: Coverage } {
  const { serving = [], unreachable = [] } = parts.find(({ group }) => group === ownGroup)?.value ?? {}
  const warnings = parts
    .filter(({ group }) => group !== ownGroup)
    .flatMap(({ group, value }) =>
      value.unreachable.map(
        (id) => `member ${id} of broker group ${group} applies the change when it catches up`,
      ),
    )
  const brokerGroups = parts.map(({ group }) => group).sort()
  return { serving, unreachable, coverage: { brokerGroups, missing: [], warnings } }
}

/** One group's next items, in order. */
export interface Page<Item> {
  readonly items: readonly Item[]
  readonly hasMore: boolean
}

/**
 * Merges pages by ascending `rankOf`, and takes a prefix of each. It stops where a page that has more runs out, because
 * the next item of that group can precede all others. The first item is taken whatever its size.
 */
export function mergePages<Item>(
  pages: readonly Part<Page<Item>>[],
  rankOf: (item: Item) => number,
  limits: { readonly countMax: number; readonly bytesMax: number; readonly bytesOf: (item: Item) => number },
): { readonly items: readonly Part<Item>[]; readonly taken: ReadonlyMap<string, number> } {
  const taken = new Map(pages.map(({ group }) => [group, 0]))
  const items: Part<Item>[] = []
  let bytes = 0
  while (items.length < limits.countMax) {
    let next: Part<Item> | undefined
    for (const { group, value } of pages) {
      const head = value.items[taken.get(group) ?? 0]
      if (head === undefined && value.hasMore) return { items, taken }
      if (head !== undefined && (next === undefined || rankOf(head) < rankOf(next.value))) {
        next = { group, value: head }
      }
    }
    if (next === undefined) break
    bytes += limits.bytesOf(next.value)
    if (items.length > 0 && bytes > limits.bytesMax) break
    items.push(next)
    taken.set(next.group, (taken.get(next.group) ?? 0) + 1)
  }
  return { items, taken }
}

/** The copies' `usage`, summed field by field. It is unknown if one copy lacks it. */
export function totalUsage<Key extends string>(
  copies: Copies<{ readonly usage?: Readonly<Record<Key, number>> }>,
): { readonly usage?: Readonly<Record<Key, number>> } {
  const usage = sumFields(copies.map(({ value }) => value.usage))
  return usage === undefined ? {} : { usage }
}

/** The sum of each field; `undefined` if one record is missing. */
export function sumFields<Key extends string>(
  records: readonly (Readonly<Record<Key, number>> | undefined)[],
): Readonly<Record<Key, number>> | undefined {
  const [first, ...rest] = records.flatMap((record) => record ?? [])
  if (first === undefined || rest.length < records.length - 1) return undefined
  const sums: Record<Key, number> = { ...first }
  for (const other of rest) for (const key in sums) sums[key] += other[key]
  return sums
}
