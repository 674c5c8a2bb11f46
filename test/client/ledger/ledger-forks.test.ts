/** Every reader that resumes a ledger names its previous entry, so that it notices a fork instead of skipping entries. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { readEverywhere } from '../../../src/client/tools/ledger-reader.ts'
import { readLedger } from '../../../src/client/ledger/ledger-stream.ts'
import { RemoteLedgers } from '../../../src/frontends/ledger/cluster/remote-ledgers.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { dropped, fakeGroup } from '../fake-group.ts'

/** A group that fails over during its first read, after two entries. The lists have the times of the entries. */
function failingOver(before: readonly number[], after: readonly number[]) {
  let times = before
  return {
    status: () => ({
      createdAtMs: 1,
      firstIndex: 1,
      lastIndex: times.length,
      lastAppendedAtMs: times.at(-1),
    }),
    async read({ fromIndex, previousAppendedAtMs }, take): Promise<void> {
      const first = fromIndex ?? 1
      if (previousAppendedAtMs != null && previousAppendedAtMs !== times[first - 2])
        throw new BrokerError('LEDGER_FORKED', 'forked')
      const entries = times.map((appendedAtMs, at) => ({
        index: at + 1,
        appendedAtMs,
        body: Buffer.alloc(0),
      }))
      await take({ entries: entries.slice(first - 1, times === after ? undefined : 2) })
      if (times === after) return
      await new Promise(setImmediate)
      times = after
      throw dropped()
    },
  }
}

async function clientTimes(group: ReturnType<typeof failingOver>, options: object, follow: boolean) {
  const { connection } = fakeGroup(({ name, request, take }) =>
    name === 'Status' ? group.status() : group.read(request, take),
  )
  const seen: unknown[] = []
  try {
    for await (const { appendedAt } of readLedger(connection, 'l', options, follow))
      seen.push(appendedAt.getTime())
  } catch (error) {
    seen.push(error.code)
  }
  return seen
}

test.each([
  ['reused indexes', {}, true, [10, 21, 31], [10, 20, 'LEDGER_FORKED']],
  ['a fork before its first entry', { from: 'end' }, true, [10, 21, 31], ['LEDGER_FORKED']],
  ['a fork before its start', { after: { index: 2, appendedAt: new Date(19) } }, true, [], ['LEDGER_FORKED']],
  ['no fork if its entries survive', {}, true, [10, 20, 31], [10, 20, 31]],
])('the client reports %s', async (_, options, follow, after, expected) => {
  expect(await clientTimes(failingOver([10, 20], after), options, follow)).toEqual(expected)
})

test('the client reports a ledger that has become shorter during a read', async () => {
  expect(await clientTimes(failingOver([10, 20, 30], [10]), {}, false)).toEqual([10, 20, 'LEDGER_FORKED'])
})

test('the reader of the CLI reports reused indexes', async () => {
  const group = failingOver([10, 20], [10, 21, 31])
  const reading = readEverywhere({
    addresses: ['a'],
    request: { ledger: 'l', follow: true },
    take: () => undefined,
    moved: () => undefined,
    pause: () => Promise.resolve(),
    open: () => ({
      each: (_name, request, _options, take) => group.read(request, take),
      close: () => undefined,
    }),
  })
  await expect(reading).rejects.toMatchObject({ code: 'LEDGER_FORKED' })
})

test('a read through another broker group reports reused indexes', async () => {
  const group = failingOver([10, 20], [10, 21, 31])
  const call = async (_group, _method, bytes) => {
    let page = {}
    await group
      .read(codecOf('dledger.v1.ReadRequest').decode(bytes), (response) => (page = response))
      .catch((error) => (error.code === 'CLOSED' ? undefined : Promise.reject(error)))
    return codecOf('dledger.v1.ReadPageResponse').encode({ ...page, lastIndex: 3, ledgerId: 1 })
  }
  const remote = new RemoteLedgers({ withGroup: (_name, _signal, run) => run('b') }, call, new ManualClock())
  const flow = { over: new AbortController().signal, send: () => Promise.resolve(true) }
  const reading = remote.read({ ledger: 'l', follow: true, stale: false, toIndex: 3 }, flow)
  await expect(reading).rejects.toMatchObject({ code: 'LEDGER_FORKED' })
})
