import { expect, test } from 'vitest'
import { Jobs } from '../../../src/broker/jobs.ts'
import { exitedHoldersJob, type ExitedHoldersOptions } from '../../../src/broker/lease/exited-holders.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'

const MEMBER = 'b/1'

test('in a cluster, an exit does not revoke the first lease, which the member took after its restart', async () => {
  const [clock, holders] = [new ManualClock(), new Map<number, unknown>()]
  const state = { exited: [] as string[], revocations: 0 }
  const view = {
    mqtt: { holders },
    amqp: { holders: new Map() },
    brokerGroups: { groups: new Map(['a', 'b'].map((name) => [name, {}])) },
  }
  const jobs = new Jobs(clock)
  const job = exitedHoldersJob({
    ...({ view, log: { leading: true, propose: async () => undefined } } as unknown as ExitedHoldersOptions),
    exitedMembers: () => state.exited,
    revoked: () => void state.revocations++,
    clock,
    logger: new QuietLogger(),
  })
  const passSecond = async (): Promise<void> => {
    for (let ms = 0; ms < 1_000; ms += 50) {
      clock.advance(50)
      await settle()
    }
  }
  jobs.add('leader', job)
  jobs.startLeader()

  state.exited = [MEMBER]
  await passSecond()
  holders.set(1, { fields: { member: MEMBER, incarnation: 2, leaseDue: 60_000 } })
  jobs.reviewSoon()
  await passSecond()
  expect(state.revocations).toBe(0)

  state.exited = []
  await passSecond()
  state.exited = [MEMBER]
  await passSecond()
  expect(state.revocations).toBe(1)
})
