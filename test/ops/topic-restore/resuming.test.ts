/** When an interrupted copy starts again. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { resuming } from '../../../src/ops/topic-restore/resuming.ts'

test.for([
  ['NO_LEADER', false, [1, 2, 4, 8, 16], 'NO_LEADER'],
  ['BUSY', true, [1, 1, 1, 1, 1, 1, 1], 'done'],
  ['TOPIC_NOT_FOUND', true, [], 'TOPIC_NOT_FOUND'],
])(
  'seven times %s, with progress: %s, give pauses of %j s and %s',
  async ([code, advances, seconds, end]) => {
    const pauses = []
    const copy = async (onStored) => {
      if (advances) onStored()
      if (pauses.length < 7) throw new BrokerError(code, 'failed')
      return 'done'
    }
    expect(
      await resuming(copy, { note: () => {} }, async (ms) => pauses.push(ms / 1_000)).catch(
        (error) => error.code,
      ),
    ).toBe(end)
    expect(pauses).toEqual(seconds)
  },
)
