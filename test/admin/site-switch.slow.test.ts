/** The decisions of a switch, on a leader whose log the test dictates. member-changes.slow.test.ts switches a simulated group. */
import { expect, test } from 'vitest'
import { SiteSwitch } from '../../src/admin/site-switch.ts'

const memberOf = (id: number, changes = {}) => ({
  id,
  replaces: 0,
  ...(id === 1
    ? { role: 'voter', goal: 'none', site: 'east' }
    : { role: 'learner', goal: 'standby', site: 'west' }),
  ...changes,
})

/** `onSleep` can change the log while the switch waits. Member 1 leads, and has 9 entries. */
async function switchTo(
  site: string,
  {
    members = [1, 2, 3, 4].map((id) => memberOf(id)),
    behind = [],
    silent = [],
    onSleep = () => {},
    ...rest
  } = {},
) {
  let nowMs = 0
  const changes: unknown[] = []
  const peers = members.slice(1).map(({ id }) => ({ peer: id, matchIndex: behind.includes(id) ? 8 : 9 }))
  const log = {
    leading: true,
    isSettled: true,
    status: { lastIndex: 9, term: 1, peers },
    holdProposals: (work) => work(),
    ...rest,
  }
  const result = await new SiteSwitch(site, {
    log,
    members,
    faultOf: async (id) => (silent.includes(id) ? 'does not answer' : undefined),
    change: async (target, changed) =>
      changes.push(
        target,
        changed.map(({ goal }) => goal),
      ),
    clock: { mono: () => nowMs, sleep: async (ms) => ((nowMs += ms), onSleep(log)) },
  })
    .run(false)
    .catch(String)
  return { result, changes, nowMs }
}

test('a member that catches up in time votes, and one that does not joins later', async () => {
  const onSleep = ({ status }) => (status.peers[0].matchIndex = 9)
  expect(await switchTo('west', { behind: [2], onSleep })).toMatchObject({
    result: { voters: [2, 3, 4] },
    nowMs: 10,
  })
  expect(await switchTo('west', { behind: [3] })).toEqual({
    result: { voters: [2, 4], joining: [3] },
    changes: [{ voters: [2, 4], learners: [1, 3] }, ['standby', 'none', 'voter', 'none']],
    nowMs: 2_000,
  })
})

test('a switch to the active site changes nothing, and reports who has yet to vote', async () => {
  const members = [memberOf(1), memberOf(2, { site: 'east', goal: 'voter' }), memberOf(3)]
  expect(await switchTo('east', { members })).toMatchObject({
    result: { voters: [1], joining: [2] },
    changes: [],
  })
})

test.each([
  [
    'no majority of site "west" is ready: member 2 does not answer',
    { members: [1, 2, 3].map((id) => memberOf(id)), silent: [2] },
  ],
  ['member 2 is replacing member 7', { members: [memberOf(1), memberOf(2, { replaces: 7 })] }],
  ['did not apply its log within 2 s', { isSettled: false }],
  ['does not lead', { behind: [2], onSleep: (log) => (log.leading = false) }],
  ['does not lead', { behind: [2], onSleep: ({ status }) => status.term++ }],
])('a switch changes nothing after: %s', async (reason, options) => {
  expect(await switchTo('west', options)).toMatchObject({
    result: expect.stringContaining(reason),
    changes: [],
  })
})
