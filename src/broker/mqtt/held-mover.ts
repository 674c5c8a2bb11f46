/** Re-appends wills and retained messages before the floor rises past them. Admission limits their size, so no budget applies. */
import type { LogPosition } from '../../base/brand.ts'
import { MOVED_BYTES_TARGET } from '../../base/limits.ts'
import type { BrokerContext } from '../context.ts'
import type { Step } from '../machine/mqtt/operations.ts'
import { proposeSteps } from './mqtt-maintenance.ts'

export type HeldMoverOptions = Pick<BrokerContext, 'view' | 'log' | 'reader'>

/**
 * Moves up every held message below `target`. The search repeats until it finds none, because a will that is published
 * meanwhile can be retained at its old position.
 */
export async function moveHeld({ view, log, reader }: HeldMoverOptions, target: LogPosition): Promise<void> {
  for (;;) {
    const below = [...view.mqtt.held.values()].filter(({ fields }) => fields.position < target)
    if (below.length === 0) return
    const steps: Step[] = []
    let bytes = 0
    for (const { id, fields } of below.sort((one, other) => one.fields.position - other.fields.position)) {
      if (!view.mqtt.held.has(id)) continue
      const stored = await reader.message({ ...fields, position: fields.position as LogPosition })
      steps.push({ type: 'moveHeld', message: id, stored })
      bytes += stored.length
      if (bytes < MOVED_BYTES_TARGET) continue
      await proposeSteps(log, steps.splice(0))
      bytes = 0
    }
    await proposeSteps(log, steps)
  }
}
