/** `subscription update`, `subscription delete` and `cluster end-hold`, while one of two broker groups is hung or down. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type CliResult, tryCli } from '../../../../harness/clients/cli.ts'
import { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { SLOW_WAIT } from '../../../../harness/wait.ts'

let cluster: JoinedGroups

function run(command: string, index = 0): Promise<CliResult> {
  return tryCli([...command.split(' '), '-e', cluster.member(index).endpoint])
}

async function json(command: string, index = 0): Promise<Record<string, unknown>> {
  const { code, stdout, stderr } = await run(`${command} --json`, index)
  expect(code, stderr).toBe(0)
  return JSON.parse(stdout)
}

function ended(code: number, stream: 'stdout' | 'stderr', text: string): object {
  return { code, [stream]: expect.stringContaining(text) }
}

beforeAll(async () => {
  cluster = await JoinedGroups.start()
  await json('topic create t --queues 1')
  await json('topic create other')
  await json('topic update t --keep-unconsumed')
  await json('group create late')
  for (const group of ['reader', 'tail', 'gone', 'gone-too'])
    await json(`subscription create ${group} t --from latest`)
})

afterAll(() => cluster.close())

test('end-hold changes nothing without a hold, and refuses an unknown broker group', async () => {
  expect(await run('cluster end-hold broker-b')).toMatchObject(ended(0, 'stdout', 'Nothing was changed'))
  expect(await json('cluster end-hold broker-b --yes')).toEqual({
    group: 'broker-b',
    holds: [],
    failures: [],
    dryRun: false,
  })
  expect(await run('cluster end-hold broker-x --yes')).toMatchObject(
    ended(1, 'stderr', 'only broker-a, broker-b'),
  )
})

test('an update reaches both broker groups, and has no scoped form', async () => {
  for (const flag of ['no-keep', 'keep']) {
    await json(`subscription update tail t --${flag}-unconsumed --yes`)
    for (const name of ['broker-a', 'broker-b'])
      expect(await json(`subscription describe tail t --broker-groups ${name}`)).toMatchObject({
        subscription: { kept: flag === 'keep' },
      })
  }
  expect((await run('subscription update tail t --keep-unconsumed --broker-groups broker-a')).code).toBe(64)
})

test('a creation, an update and a deletion succeed with a warning as soon as a broker group hangs', async () => {
  await cluster.member(1).signal('SIGSTOP')
  const [created, updated, deleted, held] = await Promise.all([
    run('subscription create late other'),
    run('subscription update tail t --no-keep-unconsumed --yes --json'),
    run('subscription delete gone t --yes'),
    run('cluster end-hold broker-b --dry-run'),
  ])
  expect(created).toMatchObject(ended(0, 'stderr', 'copies the subscription when it returns'))
  expect(updated).toMatchObject(ended(0, 'stderr', 'adopts the setting when it returns'))
  expect(deleted).toMatchObject(ended(0, 'stderr', 'deletes the subscription when it returns'))
  expect(updated.stderr + deleted.stderr).not.toContain('error')
  expect(held.code).toBe(0)
})

test('a deletion reports a broker group that is down in its JSON', async () => {
  await cluster.member(1).signal('SIGKILL')
  expect(await json('subscription delete gone-too t --yes')).toMatchObject({
    deleted: true,
    warnings: [expect.stringContaining('broker-b is unavailable')],
  })
})

test('end-hold shows what a broker group that is down holds back, and releases it when confirmed', async () => {
  for (const body of ['one', 'two', 'three']) await cluster.cli(0, 'produce', 't', body)
  await cluster.cli(0, 'consume', 't', '--group', 'reader', '--number', '3')
  const holds = [{ brokerGroup: 'broker-a', messages: 3, topics: [{ topic: 't', messages: 3 }] }]
  await vi.waitFor(
    async () => expect(await json('cluster end-hold broker-b --dry-run')).toMatchObject({ holds }),
    SLOW_WAIT,
  )
  const unconfirmed = await run('cluster end-hold broker-b')
  expect(unconfirmed.code).toBe(64)
  expect(unconfirmed.stderr).toMatch(
    /would release 3 consumed messages:\n {2}t: 3\n.*only broker-b knows[^]*--yes/,
  )
  expect(await json('cluster end-hold broker-b --yes')).toMatchObject({ holds, dryRun: false })
  expect(await json('cluster end-hold broker-b --dry-run')).toMatchObject({ holds: [] })
  // The next round of retention releases the messages.
  await vi.waitFor(
    async () =>
      expect(await json('topic describe t --broker-groups broker-a')).toMatchObject({
        summary: { usage: { keptBytes: 0 } },
      }),
    SLOW_WAIT,
  )
})

test('the broker group that was down adopts the update and the deletions', async () => {
  cluster.member(1).start()
  await vi.waitFor(
    async () =>
      expect(await json('subscription list --topic t --broker-groups broker-b', 1)).toMatchObject({
        subscriptions: [{ group: 'reader' }, { group: 'tail', keepsNothing: true }],
      }),
    SLOW_WAIT,
  )
})

test('keeping again counts the messages that were released meanwhile', async () => {
  expect(await run('subscription update tail t --keep-unconsumed')).toMatchObject(
    ended(0, 'stdout', '3 of them were released earlier'),
  )
})
