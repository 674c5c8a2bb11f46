import { expect, test } from 'vitest'
import { decodeKeepalive, encodeKeepalive } from '../../../src/dledger/peers/keepalive-codec.ts'

const PLAIN = {
  sender: 7,
  tick: 2 ** 32 + 5,
  wantsPadding: false,
  impairedBytesPerTick: undefined,
  isProbation: false,
  wasPaused: false,
  isRecovering: false,
  isIdle: false,
  isRotating: false,
}

test.each([
  [{}, '0000000000'],
  [{ wantsPadding: true }, '0100000000'],
  [{ impairedBytesPerTick: 0 }, '0200000000'],
  [{ impairedBytesPerTick: 258 }, '0200000102'],
  [{ isProbation: true }, '0400000000'],
  [{ wasPaused: true }, '0800000000'],
  [{ isRecovering: true }, '1000000000'],
  [{ isIdle: true }, '2000000000'],
  [{ isRotating: true }, '4000000000'],
])('a keepalive with %o has the documented layout, and is ignored if cut short', (fields, tail) => {
  const keepalive = { ...PLAIN, ...fields }
  const bytes = encodeKeepalive(keepalive)
  expect(Buffer.from(bytes).toString('hex')).toBe(`000000070000000100000005${tail}`)
  expect(decodeKeepalive(bytes)).toEqual(keepalive)
  expect(decodeKeepalive(bytes.subarray(0, -1))).toBeUndefined()
})
