/** The steps of a send before its `LeaderPath`: the order of its message group, its broker group, and a merge with others. */
import type { GroupPaths } from '../groups/group-paths.ts'
import { routeSend } from '../groups/send-routing.ts'
import type { LeaderPath } from '../path/leader-path.ts'
import { unchanged } from '../path/operation-call.ts'
import { SendCombiner } from './send-combiner.ts'
import { messageGroupsOf } from './send-keys.ts'
import { SendOrder } from './send-order.ts'
import type { MessageSend, SendCall, Stored } from './send-request.ts'
import { sendTargetOf } from './send-target.ts'

export class SendPath {
  readonly #groups: GroupPaths | undefined
  readonly #own: SendCombiner
  readonly #order = new SendOrder()
  readonly #combiners = new WeakMap<LeaderPath, SendCombiner>()

  constructor(own: LeaderPath, groups: GroupPaths | undefined) {
    this.#groups = groups
    this.#own = this.#combinerOf(own)
  }

  call<Reply>(call: SendCall<Reply>): Promise<Reply> {
    const messageGroups = messageGroupsOf(call.request.payload, call.client.clientId)
    return messageGroups.length === 0 ? this.#toGroup(call) : this.#inOrder(messageGroups, call)
  }

  /** Sends after the earlier sends of the same message groups. Waiting sends count against the admission limits. */
  async #inOrder<Reply>(messageGroups: readonly string[], call: SendCall<Reply>): Promise<Reply> {
    const { admission, bytes, deadline } = call
    let isWaiting = true
    const leave = (): void => {
      if (isWaiting) admission.leave(bytes)
      isWaiting = false
    }
    const start = (request: MessageSend): Promise<readonly Stored[]> => {
      leave()
      return this.#toGroup({ ...call, request, bytes: request.payload.byteLength, encode: unchanged })
    }
    admission.enter(bytes)
    try {
      const resends = this.#groups?.isJoined !== true
      return call.encode(
        await this.#order.run(messageGroups, call.request, deadline, start, resends),
        call.request,
      )
    } finally {
      leave()
    }
  }

  #toGroup<Reply>(call: SendCall<Reply>): Promise<Reply> {
    const groups = this.#groups
    if (groups?.isJoined !== true) return this.#own.call(call)
    const { payload, isBackup } = call.request
    const target = sendTargetOf(payload)
    return routeSend(groups, isBackup ? { ...target, isBackup } : target, call, (group) =>
      this.#combinerOf(groups.pathTo(group)),
    )
  }

  #combinerOf(path: LeaderPath): SendCombiner {
    let combiner = this.#combiners.get(path)
    if (combiner === undefined) {
      combiner = new SendCombiner(path)
      this.#combiners.set(path, combiner)
    }
    return combiner
  }
}
