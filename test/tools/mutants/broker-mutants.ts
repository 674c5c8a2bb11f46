/** Bugs of the broker's state machine that the oracles of the core ring find. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const BROKER_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/mqtt/relay.ts', null, [
    [
      'trims the relay queue as soon as the home group has committed a batch',
      'if (progress !== undefined && !isHomeGroup(state))',
      'if (progress !== undefined && end < 0)',
    ],
    [
      'forgets the relay position of a group that has a new cluster id',
      'keepsFormerIds || isRecorded(state, other)',
      'isRecorded(state, other)',
    ],
  ]),
  ...mutantsOf('broker/retention/space/size-limit.ts', null, [
    [
      'keeps twice the live data, so that no limit frees a full disk',
      'const LIVE_SLACK_SHARE = 1 / 8',
      'const LIVE_SLACK_SHARE = 1',
    ],
    ['gives the log the whole size limit', 'request.logShare * limitBytes', 'limitBytes'],
    [
      'never slows senders for a late floor',
      'return isLate && earnedBytes > 0',
      'return isLate && earnedBytes < 0',
    ],
    [
      'copies small messages forever',
      'Math.max(retainedBytes + movedBytes, writtenBytes)',
      'retainedBytes + movedBytes',
    ],
    ['deletes more log while the index has yet to shrink', 'shareOf(now), shareOf(peak))', 'shareOf(now))'],
  ]),
  ...mutantsOf('frontends/mqtt/groups/relay-job.ts', null, [
    [
      'relays reused offsets under the former cluster id',
      ' && broker.brokerGroups.rejoinReason === undefined',
      '',
    ],
  ]),
  ...mutantsOf('frontends/mqtt/groups/relay-resumption.ts', null, [
    ['trusts a relay position beyond the fork', 'forkOf(forks, taken.clusterId) ?? taken.end', 'taken.end'],
    [
      'relays the messages of a former home group to the next one',
      'isSameHome ? previous.start : cursor',
      '0',
    ],
  ]),
  ...mutantsOf('cluster/growth/remove.ts', null, [
    [
      'removes a group before the standbys have its drain',
      'if (lags.length === 0) return',
      'if (lags.length >= 0) return',
    ],
  ]),
  ...mutantsOf('ops/resend/resend-route.ts', null, [
    ['resends to a draining group', 'holders.filter(({ isActive }) => isActive)', 'holders'],
    ['resends an ordered message to its former owner', 'return hasKey ?', 'return hasKey && hash < 0n ?'],
  ]),
  ...mutantsOf('broker/retention/keeping/quota-account.ts', null, [
    [
      'counts an overrun against every owner',
      'if (overruns.size === 0) return bytes',
      'if (overruns.size >= 0) return bytes',
    ],
    [
      'refuses every owner until a lower quota is measured',
      'quota !== this.#settledQuota',
      'this.#settledQuota === undefined',
    ],
  ]),
  ...mutantsOf('broker/retention/keeping/retained-budget.ts', null, [
    [
      'admits an owner that has an overrun',
      'account.overruns.has(owner) ? 0 : this.#bytesMax()',
      'this.#bytesMax()',
    ],
    [
      'forgets transactions that commit between measurements',
      'if (halves > 0 && this.kept.pays(topicId)) this.kept.add(topicId, bytes)',
      '',
    ],
  ]),
  ...mutantsOf('broker/retention/keeping/overruns.ts', null, [
    [
      'refuses a small topic for the last bytes of a full one',
      'ROOM_SHARE_MIN = 1 / 256',
      'ROOM_SHARE_MIN = 0',
    ],
    [
      'lets growth without admission take the room of another owner',
      'largest !== undefined &&',
      'largest !== undefined && total < 0 &&',
    ],
  ]),
  ...mutantsOf('health/status/verdict/status-verdict.ts', null, [
    ['is healthy while the quota refuses a topic', '...quotaFindings(leader),', ''],
  ]),
  ...mutantsOf('broker/settings/keeping-preview.ts', null, [
    [
      'previews the overruns of the present settings',
      'retention.under({ view, config: next })',
      'retention.under({})',
    ],
  ]),
  ...mutantsOf('broker/retention/floor/compaction.ts', null, [
    ['copies relayed messages in a compaction', '    await trimRelayed(this.#options)\n', ''],
  ]),
  ...mutantsOf('broker/machine/queue/send.ts', 'broker', [
    ['stores a repeat again', 'if (sent !== undefined) {', 'if (sent !== undefined && i < 0) {'],
  ]),
  ...mutantsOf('broker/machine/consume/claims/pop.ts', 'broker', [
    ['hands out what is held', 'held.visibleAt > state.timeWithLeader || held.exhausted)', 'held.exhausted)'],
    ['takes acks of older deliveries', 'held.delivery === delivery.attempt && held', 'held'],
  ]),
  ...mutantsOf('broker/machine/consume/balance.ts', 'broker', [
    [
      'forgets the row of a cursor',
      'consumer.cursor = end\n  state.rows.touch(consumer)',
      'consumer.cursor = end',
    ],
  ]),
  ...mutantsOf('broker/machine/timer/timer-commands.ts', 'broker', [
    ['fires before the time', 'isEarly || ', ''],
    ['fires again', 'timers.remove(timer)\n    if (topic', 'if (topic'],
  ]),
  ...mutantsOf('broker/machine/transaction/transactions.ts', 'broker', [
    ['commits what is rolled back', "if (resolution === 'commit') {", 'if (state.now >= 0) {'],
  ]),
]
