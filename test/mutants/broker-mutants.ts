/** Bugs of the broker's state machine, where commands are applied. */
import { mutantsOf } from './mutant.ts'

export const BROKER_MUTANTS = [
  ...mutantsOf('broker/machine/queue/send.ts', 'broker', [
    ['stores a repeat again', 'if (sent !== undefined) {', 'if (sent !== undefined && i < 0) {'],
    ['lets a message wait that is due', 'if (dueMs > now) {', 'if (dueMs > 0) {'],
  ]),
  ...mutantsOf('broker/machine/consume/pop.ts', 'broker', [
    ['claims from a cursor that has moved', 'consumer.cursor !== start ||', ''],
    [
      'hands out what is held',
      'held.visibleAt > state.timeWithLeader || held.exhausted ||',
      'held.exhausted ||',
    ],
    ['takes acks of older deliveries', 'held.delivery === delivery.attempt && held', 'held'],
    [
      'forgets the row of a cursor',
      'consumer.cursor = end\n  state.rows.touch(consumer)',
      'consumer.cursor = end',
    ],
    [
      'does not know a repeated claim',
      'state.requests.find(command.request, REQUEST_KINDS.claim, state.timeWithLeader) >= 0',
      'state.now < 0',
    ],
  ]),
  ...mutantsOf('broker/machine/fifo/ordered-claim.ts', null, [
    [
      'hands out of a lane that a receiver holds',
      '!lane.isReady(turn.state.timeWithLeader) || messages.length === 0',
      'false',
    ],
    ['lets a new message pass those that wait', ' || lane.parked.count > 0) return false', ') return false'],
    ['takes for exhausted what was acked', 'owed.repeat = true', 'owed.repeat = false'],
    ['forgets the row of what is owed', 'turn.state.rows.touch(owed)', ''],
    ['takes room behind others for what is handed out', 'if (isOld || !handedOut) count++', 'count++'],
  ]),
  ...mutantsOf('broker/machine/consume/claim-ownership.ts', null, [
    ['commits past what is not acked', 'first?.acked === true; first', 'first !== undefined; first'],
  ]),
  ...mutantsOf('broker/machine/fifo/lane.ts', null, [
    [
      'hands out while one of the batch is held',
      '!message.acked && message.visibleAt >',
      'message.acked && message.visibleAt >',
    ],
  ]),
  ...mutantsOf('broker/fifo/order-planner.ts', null, [
    ['looks at queues one after the other', 'head.position < earliest.head.position', 'head.position < 0'],
  ]),
  ...mutantsOf('broker/machine/timer/timer-commands.ts', 'broker', [
    ['fires before the time', 'isEarly || ', ''],
    ['fires again', 'timers.remove(timer)\n    if (topic', 'if (topic'],
    ['recalls what is due', "if (timer.dueMs <= now) return refused('ILLEGAL_OPERATION', TOO_LATE)", ''],
    ['fires from below the rising floor', ' || timer.position < state.rising', ''],
  ]),
  ...mutantsOf('broker/machine/timer/timers.ts', 'broker', [
    ['gives a number twice after a restart', 'this.#rows.touch(this.#ends)', ''],
    ['takes any row for the timer', 'this.#sums.get(timer.id) === crcOf(timer)', 'this.has(timer.id)'],
  ]),
  ...mutantsOf('broker/machine/queue/consume-queue.ts', 'broker', [
    ['forgets a full page before it was handed out', 'this.#keepFull(page)', ''],
  ]),
  ...mutantsOf('broker/machine/transaction/transactions.ts', 'broker', [
    [
      'forgets how a transaction ended',
      'ended.remember(transaction, topicId, { resolution, ...place }, timeWithLeader)',
      '',
    ],
    [
      'lets a transaction end otherwise',
      'if (known.resolution === resolution) return',
      'if (known.resolution) return',
    ],
    ['commits what is rolled back', "if (resolution === 'commit') {", 'if (state.now >= 0) {'],
    [
      'forgets the row of a check',
      'else state.transactions.checked(open, nextAt)\n    state.rows.touch(open)',
      'else state.transactions.checked(open, nextAt)',
    ],
    ['counts a check twice', ' || open.checks !== checks', ''],
    ['commits from below the rising floor', ' || open.position < state.rising', ''],
  ]),
  ...mutantsOf('broker/machine/retention/floor.ts', 'broker', [
    [
      'passes a half message',
      "command.position, state.rising, pinnedFrom(state, 'floor')",
      'command.position, state.rising',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/pull-offset-commands.ts', null, [
    [
      'brings an offset of before back',
      'if (state.requests.find(command.request, kind, state.timeWithLeader) >= 0) return DONE',
      '',
    ],
    [
      'forgets the row of a stored offset',
      'stored.storedAt = state.now\n  state.rows.touch(stored)',
      'stored.storedAt = state.now',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/reset-offsets.ts', null, [
    ['lets receipts of before a reset count', 'resets: before.resets + 1', 'resets: before.resets'],
    [
      'keeps what is in flight through a reset',
      'if (consumer !== undefined) endConsumer(state, consumer)',
      '',
    ],
    ['writes a key twice', 'state.rows.expectKeysAgain()', ''],
  ]),
  ...mutantsOf('broker/machine/consume/redrive.ts', null, [
    [
      'redrives a part again',
      'if (queue.minOffset !== command.start) return',
      'if (queue.minOffset < 0) return',
    ],
    [
      'leaves what was redriven',
      'if (next > command.start) trimQueue',
      'if (next < command.start) trimQueue',
    ],
    [
      'redrives through the topic of what came back',
      'isRetryTopic(origin.name) ? undefined : retryTopic',
      'false ? undefined : retryTopic',
    ],
  ]),
  ...mutantsOf('broker/machine/catalog/catalog-updates.ts', null, [
    ['writes a key of a place that was left twice', 'state.rows.expectKeysAgain()', ''],
    [
      'lets a group leave what comes back to it',
      'if (isRetryTopic(topic.name)) {',
      'if (topic.name === "") {',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/dead-letters.ts', null, [
    [
      'buries from below the rising floor',
      'if (pointer.position >= state.rising) moveToDeadLetters',
      'if (pointer.position >= 0) moveToDeadLetters',
    ],
    [
      'refuses what is dead already',
      'valid = held !== undefined || (isConsumed && isOfNow(consumer, receipt))',
      'valid = held !== undefined',
    ],
  ]),
  ...mutantsOf('broker/machine/retention/floor.ts', null, [
    [
      'does not count what a group misses',
      'consumer.missed += min - consumer.cursor',
      'consumer.missed += 0',
    ],
    ['loses what waits behind others', 'if (!keepsParked) {', 'if (min > 0) {'],
  ]),
  ...mutantsOf('broker/machine/fifo/stranded.ts', null, [
    ['delivers what was left below the floor', 'if (left.size === 0) return', 'if (left.size >= 0) return'],
  ]),
  ...mutantsOf('broker/machine/forward/forward.ts', null, [
    ['forwards a part again', 'known?.place(queue) === start && start < end', 'start < end'],
    ['forgets how far a forward is', 'known.places.set(queue, end)', ''],
    ['forwards in a ring', 'if (forwards.leads(to.id, from.id)) {', 'if (from.id < 0) {'],
    ['forgets to write the place of a forward', 'state.rows.touch(known)\n  if', 'if'],
  ]),
  ...mutantsOf('broker/forward/forward-reader.ts', null, [
    [
      'forwards queue by queue',
      'reading.position < (found?.position ?? Number.POSITIVE_INFINITY)',
      'found === undefined',
    ],
  ]),
  ...mutantsOf('broker/consume/time-to-live.ts', null, [
    [
      'lets a delayed message live from when it was stored',
      'MESSAGE_TYPE_DELAY ? header.value : 0',
      'MESSAGE_TYPE_DELAY ? 0 : 0',
    ],
  ]),
  ...mutantsOf('broker/delivery/verdict.ts', null, [
    ['gives out what has expired', 'now >= expiryIn(', '-now >= expiryIn('],
  ]),
  ...mutantsOf('broker/consume/receivers.ts', null, [
    [
      'lets two tries of a receive hold the same deliveries',
      'if (isOfEarlierAttempt(claimed, plan.chosen, early))',
      'if (isOfEarlierAttempt([], [], undefined))',
    ],
  ]),
  ...mutantsOf('frontends/grpc/receive/receive.ts', null, [
    [
      'leaves messages hidden whose answer comes too late',
      'if (items !== undefined) releaseClaims(options, head, items)',
      'if (items !== undefined) return',
    ],
  ]),
  ...mutantsOf('frontends/grpc/send/send-batcher.ts', null, [
    [
      'takes a send along over one of several groups',
      'if (one.request === undefined ||',
      'if (one.request === undefined) continue\n      if (false ||',
    ],
  ]),
  ...mutantsOf('frontends/grpc/send/send-together.ts', null, [
    [
      'does not send again what got no answer',
      'one.answer = answers?.[i + 1]',
      'one.answer = answers?.[i + 1] ?? request',
    ],
  ]),
  ...mutantsOf('broker/machine/machine.ts', 'broker', [
    ['lets no remembered message go by log time', 'expireMessages(state)', '', 54],
    ['lets log time go back', 'if (header.stampMs > state.now)', 'if (header.stampMs > 0)', 55],
  ]),
  ...mutantsOf('broker/clock/log-clock.ts', null, [
    ['lets claims run out while nobody leads', 'this.#paused += behind', 'this.#paused += 0'],
  ]),
  ...mutantsOf('broker/machine/dedupe/dedupe.ts', null, [
    ['knows a repeat for ever', 'slot >= this.ring.tail && this.isLive(slot, now)', 'true'],
  ]),
  ...mutantsOf('broker/dedupe/deduplicator.ts', null, [
    [
      'proposes a retry whose original is pending',
      'view.mayBeStored(key) || this.#pending.get(key) !== undefined',
      'view.mayBeStored(key)',
    ],
    ['lets a send overtake a partly repeated batch', 'this.#turns.set(topicId, turn)', ''],
    ['lets an unchecked send follow the activation', 'this.#activation = activation', ''],
    ['drops a message for its fingerprint alone', 'slot.key.equals(key) && ', ''],
    ['answers a retry from an expired slot', ' && slot.stampMs + DEDUPE_MS > now', ''],
  ]),
]
