import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { CopyAccount } from '../../../../src/broker/retention/floor/copy-account.ts'
import {
  isDefeatedByOtherFiles,
  logBytesMax,
  logShare,
  moveBudgetBytes,
  sendRateMax,
} from '../../../../src/broker/retention/space/size-limit.ts'

const size = (logBytes: number, otherBytes: number) => ({ logBytes, otherBytes })
const REQUEST = {
  limitBytes: 100,
  logShare: 0.9,
  segmentBytes: 1,
  exemptsCopies: true,
  retainedBytes: 0,
  movedBytes: 0,
  writtenBytes: 0,
}

test.each([
  ['its share of the directory', size(90, 10), size(90, 10), 0.9],
  ['its share at its peak while the other files lag', size(30, 25), size(100, 25), 0.8],
  ['its present share once that is larger', size(45, 5), size(100, 25), 0.9],
  ['half beside larger files', size(10, 90), size(10, 90), 0.5],
  ['half of an empty directory', size(0, 0), size(0, 0), 0.5],
])('the log gets %s', (_, now, peak, share) => {
  expect(logShare(now, peak)).toBe(share)
})

test('a directory within its limit loses nothing', async () => {
  const bytes = fc.nat(2 ** 40)
  await fc.assert(
    fc.property(bytes, bytes, bytes, bytes, (log, other, spare, peakOther) => {
      const share = logShare(size(log, other), size(log, peakOther))
      expect(
        logBytesMax({ ...REQUEST, limitBytes: log + other + spare + 1, logShare: share }),
      ).toBeGreaterThanOrEqual(log)
    }),
  )
})

test.each([
  ['its share of the limit', {}, 90],
  ['the same with a full quota', { retainedBytes: 50 }, 90],
  ['its live data, an eighth and a segment under a lower limit', { retainedBytes: 160 }, 181],
  ['no whole segment for a little live data', { limitBytes: 1, segmentBytes: 256, retainedBytes: 8 }, 17],
  ['what the copies of small messages take', { retainedBytes: 40, writtenBytes: 160 }, 181],
  ['the same with moved messages within their budget', { movedBytes: 50, writtenBytes: 50 }, 90],
  ['moved messages beyond their budget in addition', { movedBytes: 70, writtenBytes: 70 }, 110],
  ['no such addition without the exemption', { movedBytes: 70, exemptsCopies: false }, 90],
])('the log may hold %s', (_, change, bytes) => {
  expect(logBytesMax({ ...REQUEST, ...change })).toBe(bytes)
})

test('the move budget is what retained data leaves of half the limit, and at least an eighth', () => {
  expect([0, 20, 39].map((retainedBytes) => moveBudgetBytes(80, retainedBytes))).toEqual([40, 20, 10])
})

test('other files defeat the limit only if they exceed half of it and the log', () => {
  const sizes = [size(50, 51), size(50, 50), size(10, 60), size(400, 60), size(0, 101)]
  expect(sizes.map((one) => isDefeatedByOtherFiles(100, one))).toEqual([true, false, false, false, true])
})

test.each([
  ['a floor that has reached what was due', { floor: 100, copiedBytesTotal: 80 }, Infinity],
  ['a floor within the tolerance', { dueFloor: 110, floor: 60, copiedBytesTotal: 80 }, Infinity],
  ['a rise without progress', {}, Infinity],
  ['a late rise that only copies', { floor: 80, copiedBytesTotal: 80 }, 1],
  ['a late rise that also frees', { floor: 90, copiedBytesTotal: 80 }, 1.5],
])('the send rate under %s', (_, change, rate) => {
  const before = { mono: 0, floor: 0, dueFloor: 100, copiedBytesTotal: 0 }
  expect(sendRateMax(before, { ...before, mono: 10, dueFloor: 500, ...change }, 50)).toBe(rate)
})

test('copies count until the floor passes them, and less as live data ends', () => {
  const copies = new CopyAccount()
  copies.add(0, 30, 10)
  copies.add(0, 10, 8)
  copies.add(100, 60, 10)
  expect([20, 10, 5, 0].map((liveBytes) => copies.neededBytes(liveBytes))).toEqual([100, 100, 50, 0])
  copies.dropBelow(100)
  expect(copies.neededBytes(10)).toBe(60)
})
