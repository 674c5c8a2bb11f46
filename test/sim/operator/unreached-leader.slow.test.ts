/** A leader that its followers reach, but the workstation does not, is not a lost leader. */
import { afterAll, expect, test } from 'vitest'
import { settle } from './replication.ts'
import { failureText } from './run.ts'
import { Search } from './search.ts'

const search = new Search()
afterAll(() => search[Symbol.dispose]())

const FAILED_OVER = ['power off a,b,c', 'failover conf --to west --accept-data-loss', 'power on a,b,c']

/** Runs `command` while the client port of the leader of `group` is closed, and then follows the advice. */
async function withUnreachedLeader(start, steps, group, command) {
  const sequence = await search.at(start)
  expect(await sequence.attempt(steps)).toBeUndefined()
  const host = settle(sequence.world)
    .filter(({ data }) => data.owner === 'production' && data.group === group)
    .toSorted((a, b) => b.data.failovers.length - a.data.failovers.length)[0].host.name
  const failure = await sequence.attempt([`${command} while ${host} refuse client-port`])
  const { advice, error } = sequence.outcome
  const unrecovered = failure ?? (await sequence.attemptRecovery(new Set()))
  expect(unrecovered && failureText(unrecovered)).toBeUndefined()
  return { host, advice, error }
}

test('after a failover, a deploy still advises the return of the old site', async () => {
  const { advice } = await withUnreachedLeader('two healthy sites', FAILED_OVER, 'g0', 'deploy conf')
  expect(advice.code).toBe('site-superseded')
})

test.each([
  ['a return', 'two healthy sites', FAILED_OVER, 'return conf'],
  ['the replacement of a host', 'one site', [], 'in conf replace c with g; deploy conf'],
  ['the addition of a group', 'one site', [], 'in conf add g1; deploy conf'],
])('%s asks only for access to the leader', async (_, start, steps, command) => {
  const { host, advice, error } = await withUnreachedLeader(start, steps, 'g0', command)
  expect(advice).toEqual({
    code: 'leader-unreached',
    options: [
      {
        steps: [
          { type: 'repair', what: 'access', hosts: [host] },
          expect.objectContaining({ type: 'repeat' }),
        ],
      },
    ],
  })
  expect(error).toContain(`its leader on ${host} does not answer`)
})

test('the restore of one group asks only for access to the leader of another', async () => {
  const command = 'restore conf --from /backups --broker-group g0'
  const { advice } = await withUnreachedLeader('two groups', ['back up'], 'g1', command)
  expect(advice.code).toBe('leader-unreached')
})

test('the restore that is advised for a lost group spares the other', async () => {
  const lose = ['a', 'b'].map((host) => `on ${host} set aside /data/dledger`)
  const { advice } = await withUnreachedLeader(
    'two groups',
    ['back up', lose.join('; ')],
    'g1',
    'deploy conf',
  )
  const restores = advice.options.flatMap(({ steps }) => steps).filter(({ command }) => command === 'restore')
  expect(restores.map(({ flags }) => flags['broker-group'])).toEqual(['g0'])
})
