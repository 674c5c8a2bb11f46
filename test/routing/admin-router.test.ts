import { expect, test } from 'vitest'
import { nodeId } from '../../src/base/brand.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { AdminRouter } from '../../src/routing/admin-router.ts'
import { ChangeSignal } from '../../src/routing/change-signal.ts'
import { ManualClock, settle } from '../support/manual-clock.ts'

const CALL = { method: 'deleteTopic', request: {} }
const LOST = new BrokerError('CLOSED', 'lost', { outcome: 'unknown' })
const DEPOSED = new BrokerError('NOT_LEADER', 'deposed')
const MISSING = new BrokerError('TOPIC_NOT_FOUND', 'missing')

/** The leader gives these answers in turn, and then the group has none. No change of leadership is ever announced. */
async function ask(answers: unknown[], how: (router: AdminRouter) => Promise<unknown>): Promise<unknown> {
  const clock = new ManualClock()
  const changes = new ChangeSignal()
  const router = new AdminRouter({
    cluster: {
      leaderPlace: () => (answers.length > 0 ? 'elsewhere' : 'nobody'),
      leaderChange: (signal) => changes.next(signal),
    },
    calls: {
      adminCall: async () => {
        const answer = answers.shift()
        if (answer instanceof Error) throw answer
        return answer
      },
    },
    leader: () => nodeId(2),
    run: () => expect.fail('this member does not lead'),
    clock,
  })
  const result = how(router).catch(({ code, outcome }: BrokerError) => `${code} ${outcome}`)
  for (let ms = 0; ms <= 10_000; ms += 100) {
    await settle()
    clock.advance(100)
  }
  return result
}

test.each([
  ['is repeated on the clock alone', [DEPOSED, LOST, 'done'], 'done'],
  ['that no leader took did not happen', [DEPOSED], 'NO_LEADER none'],
  ['that was not confirmed may have happened', [LOST, DEPOSED], 'NO_LEADER unknown'],
  [
    'that is refused as busy after a lost attempt may have happened',
    [LOST, new BrokerError('BUSY', '')],
    'BUSY unknown',
  ],
  ['that met a defect is not repeated', [new BrokerError('INTERNAL', ''), 'done'], 'INTERNAL unknown'],
  ['counts as done if a lost attempt explains its refusal', [LOST, MISSING], 'settled'],
  ['is refused if no earlier attempt can explain that', [DEPOSED, MISSING], 'TOPIC_NOT_FOUND none'],
])('a change %s', async (_, answers, expected) => {
  const settled = (error: BrokerError) => (error === MISSING ? 'settled' : undefined)
  expect(await ask(answers, (router) => router.call(CALL, settled))).toBe(expected)
})

test('a read never has an unknown outcome', async () => {
  expect(await ask([LOST], (router) => router.read(CALL))).toBe('NO_LEADER none')
})
