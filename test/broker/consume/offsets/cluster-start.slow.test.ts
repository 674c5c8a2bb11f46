import { expect, test } from 'vitest'
import { clusterStart } from '../../../../src/broker/consume/offsets/cluster-start.ts'

const COPY = {
  ageMs: 400,
  readsTopic: false,
  isAutomatic: true,
  clientStarts: { hasOwn: false, hasDefault: false },
}

test.each([
  ['no broker group has it', [], true, undefined],
  ['another broker group has it', [COPY], true, 600],
  ['a silent broker group may have an older copy', [COPY], false, 0],
  ['a reader has asked the silent broker group before', [{ ...COPY, readsTopic: true }], false, 600],
])('the time from which an absent consumer group reads if %s', (_, copies, isComplete, readFrom) => {
  expect(clusterStart(undefined, { copies, isComplete }, 1_000).readFrom).toBe(readFrom)
})
