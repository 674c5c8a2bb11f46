/** A member that loses its power at any write to its log or its tables: what it acknowledged is there, in the same state. */
import { expect, test } from 'vitest'
import { SimGroup, type SimMember, TINY } from '../../support/simulated/sim-group.ts'

const COMMANDS = 12
const STATE_KEY = new Uint8Array([1])

/** Cuts the power at the write with this number, counted over disk and tables from now on. */
function cutPowerAt(member: SimMember, crashAt: number): { readonly isDown: boolean } {
  const power = { isDown: false }
  let count = 0
  const changes = (): void => {
    if (++count !== crashAt) return
    power.isDown = true
    member.disk.cutPower()
  }
  member.disk.hook = ({ kind }) => {
    if (kind !== 'read' && kind !== 'list' && kind !== 'open') changes()
  }
  member.kv.hook = (call) => {
    if (call === 'batch' || call === 'sync') changes()
    if (power.isDown) throw new Error('the machine is down')
  }
  return power
}

/** Sends commands one after the other; returns those that were answered before the power went. */
async function sendAll(group: SimGroup, member: SimMember, power: { isDown: boolean }): Promise<string[]> {
  const answered: string[] = []
  for (let n = 0; n < COMMANDS && !power.isDown; n++) {
    const text = `${n}`.padEnd(300, '.')
    let isOver = false
    group
      .propose(member, text)
      .then(() => answered.push(text))
      .catch(() => undefined)
      .finally(() => {
        isOver = true
      })
    await group.until('it is answered or the power is gone', () => isOver || power.isDown)
  }
  return answered
}

test('killed at any write, a member has what it acknowledged, and a replay of its log gives the same state', async () => {
  for (let crashAt = 1; ; crashAt++) {
    const group = await SimGroup.start(1, crashAt, TINY)
    const member = await group.leader()
    const power = cutPowerAt(member, crashAt)
    const answered = await sendAll(group, member, power)
    if (!power.isDown) {
      expect(crashAt).toBeGreaterThan(2 * COMMANDS)
      return
    }
    group.crash(member)
    await group.startMember(member)
    await group.leader()
    const sum = await group.converge()

    await member.server?.close()
    await member.kv.batch([{ key: STATE_KEY, value: null }])
    await group.startMember(member)
    await group.leader()
    expect(await group.converge(), `power cut at write ${crashAt}`).toBe(sum)
    expect(member.machine.texts.slice(0, answered.length)).toEqual(answered)
  }
})
