/** Checks that failovers lost exactly the messages in the files of `site return`, and that no consumer skipped one. Pure. */
import type { Judgement } from '../verdict.ts'
import { describeCases } from '../workloads/judges.ts'

/** The lists hold message keys. Rule: each key was transmitted once. */
export interface SiteLoss {
  readonly acknowledged: readonly string[]
  /** Sends whose outcome is unknown. */
  readonly uncertain: readonly string[]
  /** The content of the topic after the last return. */
  readonly kept: readonly string[]
  /** What `produce` then added to the topic from the files. */
  readonly rescued: readonly string[]
  /** How many messages the files hold. `produce` skips those that the topic has, so `rescued` cannot show an excess. */
  readonly savedCount: number
  /** What each classic consumer has read, at either site. */
  readonly consumed: ReadonlyMap<string, ReadonlySet<string>>
}

export function checkSiteLoss({
  acknowledged,
  uncertain,
  kept,
  rescued,
  savedCount,
  consumed,
}: SiteLoss): Judgement {
  const judge = 'site loss'
  const sent = new Set([...acknowledged, ...uncertain])
  const stored = new Set<string>()
  const doubled: string[] = []
  for (const key of [...kept, ...rescued]) {
    if (stored.has(key)) doubled.push(key)
    stored.add(key)
  }
  // A delivery proves a commit, even if the sender got no answer.
  const committed = new Set([...acknowledged, ...[...consumed.values()].flatMap((keys) => [...keys])])
  const bad = [
    ...describeCases('messages neither kept nor in a file', without(committed, stored)),
    ...describeCases('messages stored twice after the files were sent', doubled),
    ...describeCases('messages from nowhere', without(stored, sent)),
    ...[...consumed].flatMap(([name, keys]) =>
      describeCases(`messages skipped by ${name}`, without(stored, keys)),
    ),
  ]
  if (savedCount !== rescued.length)
    bad.push(`the files hold ${savedCount} messages, but added ${rescued.length}`)
  if (bad.length > 0) return { judge, verdict: false, details: bad }
  const missing = without(acknowledged, new Set(kept)).length
  const details = [
    `${missing} of ${acknowledged.length} acknowledged messages were missing; the files had these and ${rescued.length - missing} unanswered ones`,
  ]
  return { judge, verdict: missing > 0 || 'unknown', details }
}

function without(keys: Iterable<string>, others: ReadonlySet<string>): string[] {
  return [...keys].filter((key) => !others.has(key))
}
