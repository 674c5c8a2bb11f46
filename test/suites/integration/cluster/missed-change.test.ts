/** A founder that was down during the first change of its group, and whose file already lists the new members. */
import { beforeAll, expect, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { cli, editConfig, startInVain } from '../programs.ts'

const CONFIG_CODE = 78
let group: Group

beforeAll(async () => {
  group = await Group.start()
  return () => group.close()
})

test('a list that differs from the founders is refused until a peer reports a change', async () => {
  const leader = await group.healthy()
  const [absent, replaced] = group.others(leader) as [Member, Member]
  const added = await group.joining(4)
  await expect.poll(() => added.admin.describeMember(), WAIT).toBeDefined()
  const peerOf = ({ peerPort }: Member): string => `127.0.0.1:${peerPort}`
  const members = [leader, absent, added].map((one) => ({
    id: one.id,
    client: one.endpoint,
    peer: peerOf(one),
  }))
  await absent.signal('SIGTERM')
  editConfig(absent, { members })
  const refused = await startInVain(absent)
  expect(refused.code).toBe(CONFIG_CODE)
  expect(refused.text).toContain('belongs to members 1, 2, 3, not to members')

  const addresses = ['--peer', peerOf(added), '--client', added.endpoint, '--endpoints', leader.endpoint]
  expect(await cli('member', 'replace', String(replaced.id), ...addresses)).toMatchObject({ code: 0 })
  group.members.splice(group.members.indexOf(replaced), 1, added)
  await replaced.signal('SIGKILL')
  absent.start()
  await group.healthy()
  await group.sameDigest()

  await leader.signal('SIGKILL')
  await (await group.leader()).admin.createTopic('after')
})
