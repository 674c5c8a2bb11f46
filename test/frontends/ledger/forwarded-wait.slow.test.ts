import { expect, test } from 'vitest'
import { withWaitWithin } from '../../../src/frontends/ledger/cluster/forwarded-wait.ts'
import { callsOf } from '../../../src/rpc/protos.ts'

test.each(['Campaign', 'WatchWriter'])('the wait of a forwarded %s ends before its deadline', (method) => {
  const { request } = callsOf('dledger.v1.Ledger')[method]
  const forwarded = (waitMs: number): unknown =>
    request.decode(withWaitWithin(method, request.encode({ ledger: 'l', waitMs }), 10_000))
  expect([0, 30_000].map(forwarded)).toMatchObject([{ waitMs: 0 }, { ledger: 'l', waitMs: 9_000 }])
})
