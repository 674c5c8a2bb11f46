/** Bugs of classic consumers: their state, their leases, and the Remoting requests of consumers and tools. */
import { mutantsOf } from './mutant.ts'

export const CLASSIC_MUTANTS = [
  ...mutantsOf('frontends/classic/failover/reset-on-close.ts', null, [
    ['closes the duplicate without setting SO_LINGER', ' && duplicate.reset() !== 0)', ')'],
  ]),
  ...mutantsOf('frontends/classic/failover/dns-zone.ts', null, [
    ['lets resolvers cache the address of a member', 'zone.apexAddress(), 0)', 'zone.apexAddress(), 30)'],
    ['answers for names that only end like its zone', 'endsWith(`.${zone.name}`)', 'endsWith(zone.name)'],
  ]),
  ...mutantsOf('broker/classic/queue-locks.ts', null, [
    [
      'skips the first queue when it renews locks',
      'leases.renew(renewed, LOCK_LEASE)',
      'leases.renew(renewed.slice(1), LOCK_LEASE)',
    ],
    [
      'lets any client release a queue lock',
      'this.#isHolder(request, group.classic?.locks.get(queue))',
      'group.classic?.locks.has(queue) === true',
    ],
  ]),
  ...mutantsOf('broker/classic/group-members.ts', null, [
    [
      'ignores the heartbeat of a known classic member',
      ' === true) await renew()',
      ' === false) await renew()',
    ],
  ]),
  ...mutantsOf('broker/classic/classic-offsets.ts', null, [
    [
      'moves a foreign offset to the end of the queue',
      'fence?.safeOffset ?? this.#safeOffset(group, queue)',
      'this.#end(queue)',
    ],
    ['lets a pull move a deferred commit back', 'offset <= running.offset', 'offset === running.offset'],
    [
      'stores a commit from before a restore',
      'fence !== undefined && offset > fence.highestOffset',
      'fence !== undefined && offset > this.#end(queue)',
    ],
    [
      'refuses offsets that it handed out after a restore',
      'Math.max(fence.highestOffset, nextOffset)',
      'Math.min(fence.highestOffset, nextOffset)',
    ],
  ]),
  ...mutantsOf('broker/classic/offset-fences.ts', null, [
    ['trusts the offset that a backup holds', 'stored.storedAt > found.time', 'stored.storedAt >= 0'],
    ['shares one fence among broadcasting consumers', "/${connection ?? ''}`", '`'],
    ['never lifts an offset fence', 'endsAt >= timeWithLeader()', 'endsAt >= timeWithLeader() - endsAt'],
    [
      'lifts the fence of a restored queue without new messages',
      'queue.nextOffset) return timeWithLeader()',
      'queue.nextOffset) return 0',
    ],
    ['counts the fence from the restore', 'return restored.enteredAt', 'return 0'],
  ]),
  ...mutantsOf('broker/classic/send-back.ts', null, [
    ['retries a classic message once too often', 'before >= retriesMax(', 'before > retriesMax('],
  ]),
  ...mutantsOf('broker/classic/group-protocols.ts', null, [
    [
      'gives gRPC consumers a group that classic ones use',
      "if (group.classic.hasClusteringMembers) throw inUse(name, 'classic')",
      '',
    ],
  ]),
  ...mutantsOf('broker/lease/leases.ts', null, [
    [
      'keeps renewals in the memory of the leader',
      '(view.leases.get(name)?.expiresAt ?? 0) < expiresAt',
      '!view.leases.has(name)',
    ],
    ['records every renewal of a lease', 'ttlMs: ttlMs + slackMs', 'ttlMs: ttlMs + slackMs * 0'],
    [
      'lets leases stand still in an idle log',
      'view.leases.size > 0 && isStampDue',
      'view.leases.size < 0 && isStampDue',
    ],
  ]),
  ...mutantsOf('broker/consume/watchers.ts', null, [
    [
      'lets a watcher sleep on a group that classic consumers left',
      "if (group.classic?.isClassic === true) return 'ready'",
      '',
    ],
  ]),
  ...mutantsOf('broker/consume/group-lags.ts', null, [
    ['counts lag for broadcasting consumers', ': classic.hasClusteringMembers', ': true'],
  ]),
  ...mutantsOf('frontends/classic/consumer/pop-ack.ts', null, [
    [
      'applies a batch acknowledgement of a retry to the topic itself',
      "isRetry: r !== '0'",
      "isRetry: r === '1'",
    ],
    [
      'accepts a receipt from before its topic was created',
      'popped.popTime < createdAt',
      'popped.popTime < 0',
    ],
  ]),
  ...mutantsOf('broker/classic/consume-modes.ts', null, [
    ['lets pulls take a topic that is being popped', 'clock.mono() < usedUntil', 'clock.mono() < 0'],
  ]),
  ...mutantsOf('broker/machine/classic/static-topics.ts', null, [
    [
      'lets a logical queue move to another queue',
      'next.logicalIds[at] === id',
      'next.logicalIds[at] !== -id',
    ],
  ]),
  ...mutantsOf('broker/machine/lease/leases.ts', null, [
    [
      'deletes a lease that was renewed meanwhile',
      ' || row.expiresAt >= timeWithLeader',
      ' || timeWithLeader < 0',
    ],
  ]),
  ...mutantsOf('broker/machine/classic/positions.ts', null, [
    [
      'applies a repeated classic commit',
      'REQUEST_KINDS.commitOffset, state.timeWithLeader) >= 0',
      'REQUEST_KINDS.requeue, state.timeWithLeader) >= 0',
    ],
    [
      'refuses a classic commit at the end of the queue',
      'offset > queue.nextOffset',
      'offset >= queue.nextOffset',
    ],
    [
      'lets a pull from any offset confirm a reset',
      'stored?.offset !== offset || stored.reset === undefined',
      'stored?.reset === undefined',
    ],
    ['leaves the cursor behind a classic commit', 'consumer.moveCursor(cursor)', ''],
  ]),
  ...mutantsOf('broker/machine/classic/membership.ts', null, [
    [
      'lets an older classic subscription win',
      'next.version > stored.version',
      'next.version !== stored.version',
    ],
    ['keeps the subscriptions of departed consumers', 'others.length === 0 ? []', 'others.length < 0 ? []'],
    ['refuses to unlock at the limit of locks', "clientId !== '' && held.size", 'held.size'],
  ]),
  ...mutantsOf('broker/machine/classic/requeue.ts', null, [
    ['delivers a classic retry before its time', 'if (dueMs > state.now)', 'if (dueMs < 0)'],
    ['moves a classic retry twice', ' || Math.max(stored.offset, queue.minOffset) !== source.offset', ''],
  ]),
  ...mutantsOf('broker/machine/classic/subscriptions.ts', null, [
    ['marks stale offsets below their format level', 'if (state.level < STALE_OFFSETS_LEVEL) return', ''],
  ]),
  ...mutantsOf('broker/wiring/log.ts', null, [
    [
      'takes sends before a restored group has rejoined',
      '(sentCount(command) > 0 ?',
      '(sentCount(command) < 0 ?',
    ],
  ]),
  ...mutantsOf('broker/machine/classic/pop-mode.ts', null, [
    [
      'leaves the retry topic out of a switch between pop and pull',
      ' || queue.topicId === group.retryTopics.get(topicId)',
      '',
    ],
  ]),
  ...mutantsOf('broker/machine/queue/append-staged.ts', null, [
    [
      'gives every message of a staged batch the first tag',
      'pointers.getUint32(at + 12)',
      'pointers.getUint32(12)',
    ],
  ]),
  ...mutantsOf('broker/query/sent-message.ts', null, [
    [
      'looks up a dead letter in the retry topic',
      "(target === 'dead' ? DEAD_LETTER_PREFIX : RETRY_PREFIX)",
      'RETRY_PREFIX',
    ],
  ]),
  ...mutantsOf('ops/migrate/topic-migration.ts', null, [
    ['counts a delayed message without a copy as migrated', ' + missingDelayed', ''],
  ]),
  ...mutantsOf('frontends/classic/failover/member-name.ts', null, [
    ['directs clients to a member that is stopping', 'this.#isConnected = undefined', ''],
  ]),
  ...mutantsOf('ops/migrate/copies.ts', null, [
    ['moves a migrated position over a message that is no copy', 'if (newStart > at) break', ''],
  ]),
  ...mutantsOf('ops/migrate/topic-migration.ts', null, [
    ['counts copies that retention has deleted', 'await this.#target.forgetDeleted()', ''],
  ]),
  ...mutantsOf('ops/migrate/old-delays.ts', null, [
    ['migrates a recalled message', 'if (recalls !== undefined) recalled.add(recalls)', ''],
  ]),
  ...mutantsOf('frontends/classic/server/status.ts', null, [
    ['answers an unknown outcome that a client misreads', 'instead?.unknown ?? ', ''],
    [
      'takes Java 4.9 for a client that knows errors from absence',
      'version < JAVA_5_VERSION',
      'version < 400',
    ],
  ]),
  ...mutantsOf('frontends/classic/consumer/pull.ts', null, [
    ['serves a pull with an older subscription', ' && stored.version >= version', ' && version >= 0'],
    [
      'lets the commit of a pull move back',
      'offset <= (broker.machine.pullOffset',
      'offset === (broker.machine.pullOffset',
    ],
    [
      'stores the offsets of a broadcasting consumer',
      '!isDetached && sysFlag & COMMITS',
      'sysFlag & COMMITS',
    ],
    [
      'ends the queue for a failed pull that does not wait',
      'waitMsOf(command) > 0',
      'waitMsOf(command) >= 0',
    ],
  ]),
  ...mutantsOf('frontends/classic/consumer/offsets.ts', null, [
    ['gives the offset after an upper time boundary', 'Math.max(after - 1,', 'Math.max(after,'],
  ]),
  ...mutantsOf('frontends/classic/consumer/locks.ts', null, [
    [
      'reports a lock as granted by its queue id alone',
      'keys.has(`${queues[at]?.queueId}/${topic}`)',
      'keys.has(`${queues[at]?.queueId}/${granted[0]?.topic ?? topic}`)',
    ],
  ]),
  ...mutantsOf('broker/classic/pull-start.ts', null, [
    [
      'starts a new classic group at the end of a young queue',
      '=== 0) return queue.minOffset',
      '=== 0) return undefined',
    ],
  ]),
  ...mutantsOf('frontends/classic/consumer/departures.ts', null, [
    [
      'removes a consumer that has another connection',
      'if (!connected.has(keyOf(group, clientId))) await',
      'if (connected.size >= 0) await',
    ],
    [
      'waits afresh for a consumer that has long been silent',
      'isSilent || clock',
      '(isSilent && since < 0) || clock',
    ],
  ]),
  ...mutantsOf('frontends/classic/consumer/membership.ts', null, [
    ['answers with an empty list of consumers', 'consumerIdList.length > 0', 'consumerIdList.length >= 0'],
  ]),
  ...mutantsOf('frontends/classic/admin/catalog-upserts.ts', null, [
    [
      'drops the permission of a topic that mqadmin creates',
      'if (isSame(TOPIC_RULES, {}, settings)) return',
      'if (permission > 0) return',
    ],
    [
      'lets Create change a topic through mqadmin',
      "onTopic(name, existing === undefined ? 'Create' : 'Update')",
      "onTopic(name, 'Create')",
    ],
    [
      'lets Update create a group through mqadmin',
      "onGroup(name, existing === undefined ? 'Create' : 'Update')",
      "onGroup(name, 'Update')",
    ],
  ]),
  ...mutantsOf('frontends/classic/admin/catalog.ts', null, [
    ['fails when mqadmin deletes a topic twice', "unless(['TOPIC_NOT_FOUND']", "unless(['GROUP_NOT_FOUND']"],
  ]),
  ...mutantsOf('frontends/classic/admin/broker-config.ts', null, [
    ['accepts and ignores a fixed broker property', 'refused.length > 0', 'refused.length > 99'],
  ]),
  ...mutantsOf('frontends/classic/admin/plain-acl.ts', null, [
    ['keeps what an ACL 1.0 update withdraws', "...removal('Allow'), ", ''],
  ]),
  ...mutantsOf('broker/classic/recent-resets.ts', null, [
    [
      'lets a consumer keep what a reset skips',
      'reset.isRewind && offset <= reset.offset',
      'offset === reset.offset',
    ],
  ]),
  ...mutantsOf('frontends/classic/admin/progress.ts', null, [
    ['takes a reset to offset 0 for none', 'offset >= 0\n', 'offset > 0\n'],
    ['replays a queue that mqadmin skips', "time < 0 ? 'latest'", "time < -1 ? 'latest'"],
    [
      'shows mqadmin the progress of hidden groups',
      "call.may(onGroup(name, 'Get'))",
      "call.may(onSome('Group', 'Get')) && name !== ''",
    ],
    [
      'reports progress under the alias too',
      "call.listener === 'alias' ? undefined : view.group(",
      'view.group(',
    ],
    ['ignores the topic of a progress request', "named === '' ? read", 'named.length >= 0 ? read'],
  ]),
  ...mutantsOf('frontends/classic/message/message-type.ts', null, [
    [
      'starts a served timer again',
      'delayMs === servedMs ? undefined : delayMs',
      'delayMs === servedMs + 1 ? undefined : delayMs',
    ],
  ]),
  ...mutantsOf('frontends/classic/message/record.ts', null, [
    [
      'gives a due message the store time of its send',
      'source.arrivedAtMs ?? header.storedAtMs',
      'header.storedAtMs',
    ],
  ]),
  ...mutantsOf('frontends/classic/failover/address-arbiter.ts', null, [
    ['moves the floating address to every new leader', '(id === incumbent?.id ? 2 : 0)', '0'],
    ['waits for a killed holder to fall silent', '!hasExited && silentMs', 'silentMs'],
  ]),
  ...mutantsOf('frontends/classic/consumer/lost-pulls.ts', null, [
    [
      'restarts the pulls of every new Go connection',
      'restart !== null && mono < restart.endMono',
      'restart !== null',
    ],
  ]),
]
