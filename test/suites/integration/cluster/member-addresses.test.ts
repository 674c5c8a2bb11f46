/** Members of a group of real processes move to other addresses. */
import { afterEach, expect, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { cli, editConfig } from '../programs.ts'

let group: Group | undefined

afterEach(async () => {
  await group?.close()
  group = undefined
})

async function probe(port: number, path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`).catch(() => undefined)
  return response === undefined ? '' : `${response.status} ${await response.text()}`
}

async function logs(member: Member, text: string): Promise<void> {
  await expect.poll(() => member.log(), WAIT).toContain(text)
}

test('one member moves online, and then all members move at once', async () => {
  group = await Group.start()
  const { members } = group
  const leader = await group.healthy()
  const [moved, other] = group.others(leader) as [Member, Member]
  const peers = new Map(members.map(({ id, peerPort }) => [id, `127.0.0.1:${peerPort}`]))
  const listed = (): object[] =>
    members.map(({ id, endpoint }) => ({ id, client: endpoint, peer: peers.get(id) }))
  const update = (id: number, ...flags: string[]): ReturnType<typeof cli> =>
    cli('member', 'update', String(id), ...flags, '-e', other.endpoint)

  const wrongPeer = await update(moved.id, '--peer', `127.0.0.1:${other.peerPort}`)
  expect(wrongPeer).toMatchObject({ code: 1, text: expect.stringContaining('nothing was changed') })
  const wrongClient = await update(moved.id, '--client', other.endpoint)
  expect(wrongClient).toMatchObject({ code: 1, text: expect.stringContaining(`is member ${other.id}`) })

  const metricsPort = await freePort()
  const peer = `127.0.0.1:${await freePort()}`
  await moved.signal('SIGTERM')
  peers.set(moved.id, peer)
  editConfig(moved, { members: listed(), listen: { metrics: `127.0.0.1:${metricsPort}` } })
  moved.start()
  await logs(other, 'peer unreachable')
  await expect.poll(() => probe(metricsPort, '/readyz'), WAIT).toContain('no leader')
  expect(await probe(metricsPort, '/livez')).toBe('200 ok\n')
  expect(await update(moved.id, '--peer', peer)).toMatchObject({ code: 0 })
  await expect.poll(() => probe(metricsPort, '/readyz'), WAIT).toBe('200 ok\n')
  await logs(other, 'peer reachable again')
  await group.healthy()

  for (const member of members) await member.signal('SIGTERM')
  for (const { id } of members) peers.set(id, `127.0.0.1:${await freePort()}`)
  for (const member of members) {
    editConfig(member, { members: listed() })
    member.start()
  }
  const first = await group.healthy()
  await logs(other, `dledger-cli member update ${moved.id} --peer ${peers.get(moved.id)}`)
  for (const { id } of [first, ...group.others(first)]) {
    expect(await update(id, '--peer', peers.get(id) ?? '')).toMatchObject({ code: 0 })
  }
  await group.healthy()
  const state = await other.admin.describeMember()
  expect(state).toMatchObject({ members: [...peers].map(([id, peerEndpoint]) => ({ id, peerEndpoint })) })
})
