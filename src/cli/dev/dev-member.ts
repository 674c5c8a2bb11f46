/** A member of a development cluster: the real member, and the orders that only its supervisor can give. */
import type { MemberOrder } from '../../ops/dev/control.ts'
import type { RunningMember } from '../../member/member.ts'
import { startMember } from '../../member/start-member.ts'

export class DevMember {
  #member: RunningMember | undefined

  /** Takes the place of `startMember`. */
  readonly start: typeof startMember = async (config, clock, logger, events, tls, access) => {
    this.#member = await startMember(config, clock, logger, events, tls, access)
    return this.#member
  }

  /** The first orders come before `start`. */
  async obey(order: MemberOrder): Promise<void> {
    switch (order.type) {
      case 'makeDue':
        if (this.#member === undefined) throw new Error('the member has not started')
        return this.#member.makeDue(order.topic)

      case 'setLinkFaults':
        throw new Error('this member has no link faults')
    }
  }
}
