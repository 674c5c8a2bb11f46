import { expect, test } from 'vitest'
import { LogLimit } from '../../../../src/broker/retention/space/log-limit.ts'

test.each([
  [1_600, 99, false],
  [1_600, 100, true],
  [160_000, 999, false],
  [160_000, 1_000, true],
])(
  'under a limit of %i bytes, %i kept bytes can make the log refuse sends: %s',
  (bytes, total, isBounded) => {
    const options = {
      config: { bytes, awayBytes: 0 },
      view: { floors: { position: 0 }, pinnedBytes: 0, movedBytes: 0, copiedBytesFrom: () => 0 },
      retained: { span: { start: 0, end: 500, segmentBytes: 1_000 }, appliedEnd: 500 },
      directory: { logShare: 1 },
      copies: { dropBelow() {}, neededBytes: () => 0 },
    }
    expect(Number.isFinite(new LogLimit(options, { total }).progress.excessBytesMax)).toBe(isBounded)
  },
)
