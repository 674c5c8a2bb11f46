/**
 * Counts the distinct shapes (number of levels and places of wildcards) among the filters that share a first level, in order to
 * limit them. An owner is charged for every shape in which it has a filter.
 *
 * A name matches at most one filter of each shape, so the limit bounds the work of a publish in `apply`. It refuses a
 * SUBSCRIBE, and never a publish.
 */
import { Holdings, largestOf, overShare, type Owner } from '../../../base/access/fair-share.ts'
import { MQTT_SHAPES_MAX } from '../../../base/mqtt/mqtt-limits.ts'
import { firstLevelOf, shapeOf } from '../../../base/mqtt/names.ts'

export class Shapes {
  /** The number of filters of each owner, by first level and shape. */
  readonly #byLevel = new Map<string, Map<string, Holdings>>()

  count(filter: string, owner: Owner, change: number): void {
    const shape = shapeOf(filter)
    if (shape === undefined) return
    const first = firstLevelOf(filter)
    const shapes = this.#byLevel.get(first) ?? new Map<string, Holdings>()
    const filters = shapes.get(shape) ?? new Holdings()
    filters.add(owner, change)
    if (filters.ownerCount > 0) shapes.set(shape, filters)
    else shapes.delete(shape)
    if (shapes.size > 0) this.#byLevel.set(first, shapes)
    else this.#byLevel.delete(first)
  }

  hasRoom(filter: string, owner: Owner): boolean {
    const shape = shapeOf(filter)
    const shapes = this.#byLevel.get(firstLevelOf(filter))
    if (shape === undefined || shapes === undefined || shapes.has(shape)) return true
    const held = {
      ofUser: (): number => [...shapes.values()].filter((filters) => filters.ofUser(owner) > 0).length,
      ofClient: (): number => [...shapes.values()].filter((filters) => filters.ofClient(owner) > 0).length,
    }
    return overShare({ capacity: MQTT_SHAPES_MAX, total: shapes.size }, owner, held) === undefined
  }

  /** The largest number of shapes with one first level. */
  get mostOfOneLevel(): number {
    return this.#fullest.length
  }

  /** The owner with the most shapes under the first level that has the most. A shape counts for the owner of most of its filters. */
  get largest(): Owner {
    const shapes = new Holdings()
    for (const filters of this.#fullest) shapes.add(filters.largest, 1)
    return shapes.largest
  }

  get #fullest(): Holdings[] {
    return [...(largestOf(this.#byLevel.values(), ({ size }) => size)?.values() ?? [])]
  }
}
