/** Bugs of lite topics, in the machine and in what the leader does for them. */
import { mutantsOf } from './mutant.ts'

export const LITE_MUTANTS = [
  ...mutantsOf('broker/machine/lite/lite.ts', null, [
    ['takes an older set of lite topics', 'command.version < known.version', 'command.version < 0'],
    [
      'lets a client subscribe to any number',
      'queues.size > quota + LITE_SUBSCRIPTION_SLACK',
      'queues.size < 0',
    ],
    ['ends a subscription that was renewed', 'subscription?.renewedAt === renewedAt && ', ''],
    ['makes a lite topic that is there', 'if (known === undefined) missing.set', 'missing.set'],
  ]),
  ...mutantsOf('broker/machine/lite/lite-idle.ts', null, [
    ['ends a lite topic that holds messages', ' && source.minOffset === source.nextOffset', ''],
    ['ends a lite topic with a place as soon as others', 'positions.size === 0', 'positions.size >= 0'],
  ]),
  ...mutantsOf('broker/machine/consume/claim-ownership.ts', null, [
    ['wakes nobody for the rest of a lite topic', ' || isNextInLite(ended.consumer, lane)', ''],
  ]),
  ...mutantsOf('broker/machine/consume/pop.ts', null, [
    ['counts a delivery that was put off', 'held.uncounted++', ''],
    ['frees two deliveries for one that was put off', 'held.suspended || ', ''],
  ]),
  ...mutantsOf('broker/machine/consume/consumer.ts', null, [
    ['forgets at a restart what does not count', 'uint16(this.uncounted)', 'uint16(0)'],
  ]),
  ...mutantsOf('broker/lite/lite-planner.ts', null, [
    ['gives a client the lite topics of others', 'if (more.has(queue) && ', 'if ('],
    ['empties one lite topic before the next', 'turnOf(one) - turnOf(other)', '0'],
  ]),
  ...mutantsOf('broker/machine/retention/needed-messages.ts', null, [
    ['keeps for good what a consumer died with', 'if (visibleAt >= since) yield', 'yield'],
  ]),
  ...mutantsOf('broker/lite/lite-redrive-planner.ts', null, [
    [
      'gives a client the dead letters of others',
      'isFree && this.#isFor(name, subscribed) && ',
      'isFree && ',
    ],
  ]),
  ...mutantsOf('broker/lite/lite-cleanup.ts', null, [
    ['ends the subscription of a client that lives', ' && !liveness.isAlive(client, clock.mono())', ''],
  ]),
]
