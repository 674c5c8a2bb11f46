/** Bugs that show only under one condition of the environment, and that the directed seeds find. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const DIRECTED_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/consume/offsets/reset-offsets.ts', 'directed', [
    [
      'unaccountably puts a group that is reset at the end of its queue',
      'places.set(queue, offset)',
      'places.set(queue, offset < 0 ? offset : queue.nextOffset)',
    ],
  ]),
  ...mutantsOf('broker/consume/receive/read-claimed.ts', 'directed', [
    [
      'drops a claimed message as filtered although its tag matches',
      ': filter.matches(stored)',
      ': filter.mayMatch(0)',
    ],
  ]),
  ...mutantsOf('messaging/namespace/shared-topics.ts', 'directed', [
    [
      'gives an extended topic to a namespace that its first broker group refuses',
      'holders.length > 1 ? await',
      'holders.length > 9 ? await',
    ],
  ]),
  ...mutantsOf('broker/filter/tag-filter.ts', 'directed', [
    ['filters out the tags that a consumer has asked for', 'tag.trim()', 'tag.trim().toUpperCase()'],
  ]),
  ...mutantsOf('broker/machine/forward/forward.ts', 'directed', [
    [
      'unaccountably drops the first message of a forwarded batch',
      '    append(state, to, message, position)',
      '    if (message !== command.messages[0]) append(state, to, message, position)',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/dead-letters/redrive.ts', 'directed', [
    [
      'unaccountably deletes a dead letter instead of redriving it',
      '  retry.takeQueue().append(',
      '  if (size === 0) retry.takeQueue().append(',
    ],
  ]),
  ...mutantsOf('broker/machine/catalog/dangling.ts', 'directed', [
    [
      'keeps the offset that a reset stored in a lite topic when that topic expires',
      'if (!queues.has(queue)) forgetPullOffset(state, group, queue)',
      'if (queue < 0) forgetPullOffset(state, group, queue)',
    ],
  ]),
  ...mutantsOf('broker/consume/offsets/group-start.ts', 'directed', [
    [
      'silently skips what a purged queue got between the creation of a group and its first receive',
      'policy.time : readFrom',
      'policy.time : undefined',
    ],
  ]),
  ...mutantsOf('broker/machine/amqp/jms-groups.ts', 'directed', [
    [
      'silently skips the backlog of a purged JMS queue whose group was created beforehand',
      'timeOffsets, ...bound }',
      'timeOffsets }',
    ],
  ]),
  ...mutantsOf('frontends/mqtt/session/inbox.ts', 'directed', [
    [
      "takes a restarted device's publish for a repeat because of its packet id",
      'isRepeat(known, packet, fingerprint)',
      'isRepeat(known, packet, fingerprint) || qos === 2',
    ],
  ]),
  ...mutantsOf('broker/amqp/resends.ts', 'directed', [
    [
      'takes a job that an AMQP worker sends back for a repeat',
      '      if (originalKeys.length === 0) return { key, originalKeys }',
      '      if (id > 0) return { key, originalKeys: [key, ...originalKeys] }',
    ],
    ['takes a job that a worker sends back after a reconnect for a repeat', 'mayBeSentBack || ', ''],
  ]),
  ...mutantsOf('broker/message/amqp-transfer.ts', 'directed', [
    ['takes an AMQP message with other properties for a repeat', '? crc32(part) : 0', '? 1 : 0'],
  ]),
  ...mutantsOf('messaging/send/cut-message.ts', 'directed', [
    [
      'takes a gRPC message with other attributes for a repeat',
      '.stable : scan.attributesHash',
      '.stable : 0',
    ],
  ]),
  ...mutantsOf('frontends/mqtt/session/session.ts', 'directed', [
    [
      'deletes an MQTT subscription and its backlog in a passing condition, a missing permission',
      '    this.inbox.resume(stored)',
      "    this.inbox.resume(stored)\n    for (const { text } of subscriptions) if (this.#host.permissions.subscribeFault(text)) this.#host.requests.submit({ type: 'unsubscribe', connection: this.#host.connection, text }, () => undefined)",
    ],
  ]),
]
