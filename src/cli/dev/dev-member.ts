/** A member of a development cluster: the real member, and the orders that only its supervisor can give. */
import type { MemberOrder } from '../../ops/dev/control.ts'
import { LinkSockets } from '../../ops/dev/link-sockets.ts'
import { FRONT_ENDS, type RunningMember } from '../../member/member.ts'
import { startMember } from '../../member/start-member.ts'
import { RealClock } from '../../store/real-clock.ts'

export class DevMember {
  readonly #sockets = new LinkSockets(new RealClock())
  #member: RunningMember | undefined

  /** Takes the place of `startMember`. */
  readonly start: typeof startMember = async (config, clock, logger, events, tls, access) => {
    this.#member = await startMember(config, clock, logger, events, tls, access, FRONT_ENDS, this.#sockets)
    return this.#member
  }

  /** The first orders come before `start`. */
  async obey(order: MemberOrder): Promise<void> {
    switch (order.type) {
      case 'makeDue':
        if (this.#member === undefined) throw new Error('the member has not started')
        return this.#member.makeDue(order.topic)

      case 'setLinkFaults':
        return this.#sockets.setFaults(order)
    }
  }
}
