/** The operator who follows the advice of `status` when a doubt blocks every election (docs/operating/recovery.md). */
import { assert } from '../../../src/base/assert.ts'
import { abandonDoubt } from '../../../src/dledger/repair/doubt-file.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { currentMembers } from './node-operator.ts'
import type { NodeWorld } from './node-world.ts'

const STEPS_MAX = 200

/**
 * Runs the code of `member clear-doubt` on each member in doubt, if there is no leader and another member waits for a
 * record that no peer has. Returns whether it did. Any other group that does not converge remains a failure.
 */
export async function clearBlockingDoubts(world: NodeWorld): Promise<boolean> {
  const members = currentMembers(world)
  const inDoubt = members.filter((member) => member.isUp && member.inDoubt)
  const hasWaited = (world.tally.all['reached: repair waits for a peer that has the record'] ?? 0) > 0
  const isRepairing =
    hasWaited && members.some((member) => member.isAlive && !member.isUp && member.isCorrupt)
  if (!isRepairing || inDoubt.length === 0 || members.some((member) => member.leads)) return false
  for (const member of inDoubt) {
    world.kill(member)
    const command = { isDone: false }
    abandonDoubt(member.disk, new QuietLogger()).then(
      () => (command.isDone = true),
      (error: unknown) => world.fail(error),
    )
    for (let step = 0; step < STEPS_MAX && !command.isDone; step++) await world.runTo(world.now + 20)
    assert(command.isDone, 'clear-doubt ends', { id: member.id })
    world.tally.add('reached: doubt cleared by the operator')
    world.restart(member)
  }
  return true
}
