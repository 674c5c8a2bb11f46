/** A log that ends too early with a whole record looks sound at a start: the leader finds what is missing. */
import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { type SimMember, SimGroup } from '../../support/simulated/sim-group.ts'

const MARK = 'log/synced'

test('whole records that a disk lost above the synced mark are found by the leader and come back', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  const follower = group.members.find((member) => member !== leader) as SimMember
  const answered: string[] = []
  const send = async (text: string): Promise<void> => {
    void group.propose(leader, text).then(({ reply }) => answered.push(reply))
    await group.until(`${text} is there`, () => follower.machine.texts.includes(text))
  }
  await send('first')
  await group.run(2_000)
  const mark = follower.disk.bytesOf(MARK).slice()
  await send('lost')
  const last = follower.log?.lastIndex ?? logIndex(0)
  const bytesLost = follower.log?.sizeOf(last) ?? 0

  await follower.server?.close()
  follower.server = null
  const [segment = ''] = follower.disk.paths().filter((path) => path.endsWith('.segment'))
  follower.disk.edit(segment, (bytes) => bytes.slice(0, bytes.byteLength - bytesLost))
  follower.disk.edit(MARK, () => mark)
  await follower.kv.batch([{ key: new Uint8Array([1]), value: null }])
  await group.startMember(follower)
  expect(follower.log).toMatchObject({ lastIndex: last - 1, integrity: { doubtTerm: null } })

  await group.converge()
  expect(follower.machine.texts).toEqual(['first', 'lost'])
  expect(answered).toEqual(['did first', 'did lost'])
  expect(leader.server?.leading).toBe(true)
})
