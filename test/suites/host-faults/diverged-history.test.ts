/** A rollback that no running member has witnessed, and the advice of `status` that brings the lost messages back. */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { RawClient } from '../../../harness/clients/raw-client.ts'
import { Group } from '../../../harness/group.ts'
import { revert, takeSnapshot } from '../../../harness/machine-copies.ts'
import { WAIT } from '../../../harness/wait.ts'
import { cli } from '../integration/programs.ts'

const TOPIC = 'orders'
const COUNT = 100

test('the advice for a diverged member ends with a healthy group that has every acknowledged message', async () => {
  const group = await Group.start({ longElections: false })
  onTestFinished(() => group.close())
  const keeper = await group.leader()
  const [reverted, behind] = group.others(keeper)
  const run = (...args: string[]): ReturnType<typeof cli> => cli(...args, '--endpoints', behind.endpoint)
  await keeper.admin.createTopic(TOPIC)
  await group.sameDigest()
  await behind.signal('SIGTERM')
  const snapshot = await takeSnapshot(reverted)
  const client = new RawClient(keeper.endpoint)
  await client.send(
    TOPIC,
    Array.from({ length: COUNT }, (_, at) => ({ body: `order ${at}` })),
  )
  client.close()
  await expect.poll(() => keeper.admin.storedMessages(TOPIC), WAIT).toBe(COUNT)
  await revert(reverted, snapshot)
  await keeper.signal('SIGTERM')
  for (const member of [reverted, behind]) member.start()
  await expect.poll(() => behind.admin.storedMessages(TOPIC), WAIT).toBe(0)

  keeper.start()
  await expect.poll(() => keeper.admin.describeMember(), WAIT).toMatchObject({ role: 'refused' })
  await expect
    .poll(async () => (await run('status')).text, WAIT)
    .toMatch(/DATA LOSS.*data set-aside.*data export.*--resend.*member replace/s)

  await keeper.signal('SIGTERM')
  const { path } = JSON.parse((await cli('data', 'set-aside', '-c', keeper.configFile, '--json')).text)
  const file = join(group.folder, 'lost.jsonl')
  expect(await run('data', 'export', path, '--output', file)).toMatchObject({ code: 0 })
  expect(await run('produce', '--resend', file, '--create')).toMatchObject({ code: 0 })
  const oldId = String(keeper.id)
  group.succeed(keeper, 4)
  await expect.poll(() => keeper.admin.describeMember(), WAIT).toBeDefined()
  expect(
    await run('member', 'replace', oldId, '--peer', keeper.peerAddress, '--client', keeper.endpoint),
  ).toMatchObject({ code: 0 })
  expect(await run('status', '--wait', 'healthy')).toMatchObject({ code: 0 })
  expect(await behind.admin.storedMessages(TOPIC)).toBe(COUNT)
}, 300_000)
