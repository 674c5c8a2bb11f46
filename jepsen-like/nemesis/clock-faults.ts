/** Faults that skew the wall clocks of running members. Log time must neither jump nor stop. */
import { securityOf } from '../../harness/clients/security.ts'
import type { Prng } from '../../src/base/prng.ts'
import { type Begun, chosen, type Fault, KILL_MS_MAX, namesOf, type Target } from './fault.ts'
import type { FaultContext } from './fault-context.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** Large jumps forward and backward, and one that is small enough to go unnoticed. */
const JUMPS_MS = [HOUR_MS, -HOUR_MS, DAY_MS, -DAY_MS, 40_000]
/** A member whose clock is further off refuses every signed call, whatever the client's time zone. */
const SIGNED_JUMP_MS_MAX = 11 * HOUR_MS

export const CLOCK_FAULTS: readonly Fault[] = [
  jump('clock-jump-leader', 'leader'),
  jump('clock-jump-follower', 'follower'),
  jump('clocks-apart', 'all'),
]

/** Each chosen member's clock jumps by a different amount, and is restored when the fault ends. */
function jump(name: string, target: Target): Fault {
  const begin = async (context: FaultContext, prng: Prng): Promise<Begun> => {
    const members = await chosen(target, context, prng)
    const first = prng.below(JUMPS_MS.length)
    const offs = members.map(({ endpoint }, n) => {
      const ms = JUMPS_MS[(first + n) % JUMPS_MS.length] ?? 0
      const isSigned = securityOf(endpoint).credentials !== undefined
      return isSigned ? Math.sign(ms) * Math.min(Math.abs(ms), SIGNED_JUMP_MS_MAX) : ms
    })
    const ids = members.map(({ id }) => id)
    for (const [n, id] of ids.entries()) context.programs.setClock(id, offs[n] ?? 0)
    const undo = (): Promise<void> => {
      for (const id of ids) context.programs.setClock(id, 0)
      return Promise.resolve()
    }
    const about = `${namesOf(members)} off by ${offs.map((ms) => `${ms / 1_000} s`).join(', ')}`
    return { about, undo }
  }
  return { name, group: 'clocks', target, needs: 'own members', pauseMsMax: KILL_MS_MAX, begin }
}
