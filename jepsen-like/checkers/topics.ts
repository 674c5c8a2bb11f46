/**
 * Checks topics that were created during faults. Once its creation is acknowledged, a topic must be usable immediately
 * through any member, and every member must know it at the end. Pure.
 */
import type { HistoryEvent, Operation } from '../history.ts'
import { type Judgement, verdictOfTooFewWrites } from '../verdict.ts'

/** With fewer than `createdMin` topics a run is inconclusive. It fails if most creations failed, unless `wasBusy`. */
export function checkTopics(
  history: readonly HistoryEvent[],
  createdMin: number,
  wasBusy = false,
): Judgement {
  const operations = new Map<number, Operation>()
  const created = new Set<string>()
  let refused = 0
  const looked = new Set<string>()
  const details: string[] = []
  for (const event of history) {
    if (event.t === 'invoke') operations.set(event.i, event.v)
    if (event.t === 'invoke' || event.t === 'nemesis') continue
    const operation = operations.get(event.ref)
    if (operation?.f === 'create' && event.t === 'ok') created.add(operation.key)
    else if (operation?.f === 'create') refused++
    if (operation?.f === 'use' && event.t === 'fail') {
      details.push(`topic ${operation.key} was created, yet a send to it was refused: ${event.e}`)
    }
    if (operation?.f === 'find' && event.t !== 'info') looked.add(operation.key)
    if (operation?.f === 'find' && event.t === 'fail' && created.has(operation.key)) {
      details.push(`topic ${operation.key} was created, yet member ${operation.member} does not know it`)
    }
  }
  if (details.length > 0) return { judge: 'topics', verdict: false, details }
  if (created.size < createdMin) {
    const why = `only ${created.size} topics were created, ${refused} could not be`
    const verdict = verdictOfTooFewWrites(created.size, refused, { wasStalled: wasBusy })
    return { judge: 'topics', verdict, details: [why] }
  }
  const unseen = [...created].filter((key) => !looked.has(key)).length
  if (unseen > 0) {
    const why = `${unseen} of ${created.size} topics that were created could not be looked for`
    return { judge: 'topics', verdict: 'unknown', details: [why] }
  }
  return { judge: 'topics', verdict: true, details }
}
