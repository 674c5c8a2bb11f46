/** Checks where a classic pull consumer found its messages. A redelivery must have the same queue and offset. Pure. */
import type { HistoryEvent } from '../history.ts'

/** Messages found at two positions, and positions that held two messages. The `id` of a receive names its queue. */
export function misplacedIn(history: readonly HistoryEvent[]): string[] {
  const places = new Map<string, string>()
  const keys = new Map<string, string>()
  const found = new Set<string>()
  for (const event of history) {
    if (event.t !== 'ok') continue
    for (const { key, at } of event.seen ?? []) {
      const place = `${event.id}@${at}`
      const [firstPlace, firstKey] = [places.get(key) ?? place, keys.get(place) ?? key]
      if (firstPlace !== place) found.add(`${key} is at ${firstPlace} and ${place}`)
      if (firstKey !== key) found.add(`${place} holds ${firstKey} and ${key}`)
      places.set(key, firstPlace)
      keys.set(place, firstKey)
    }
  }
  return [...found]
}
