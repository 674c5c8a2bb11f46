/** Bugs that take a new message for a repeat, or that let a passing condition destroy something. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const REPEAT_MUTANTS: readonly Mutant[] = [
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
  ...mutantsOf('frontends/grpc/send/cut-message.ts', 'directed', [
    ['takes a gRPC message with other attributes for a repeat', 'level >= MESSAGE_IDENTITY_LEVEL', 'false'],
  ]),
  ...mutantsOf('frontends/mqtt/session/session.ts', 'directed', [
    [
      'deletes an MQTT subscription and its backlog in a passing condition, a missing permission',
      '    this.inbox.resume(stored)',
      "    this.inbox.resume(stored)\n    for (const { text } of subscriptions) if (this.#host.permissions.subscribeFault(text)) this.#host.requests.submit({ type: 'unsubscribe', connection: this.#host.connection, text }, () => undefined)",
    ],
  ]),
  ...mutantsOf('frontends/mqtt/access/revoked-wills.ts', null, [
    [
      'discards a delayed will in a passing condition, a missing permission',
      'broker.machine.level >= MQTT_DENIED_WILLS_LEVEL',
      '!isDenied',
    ],
  ]),
  ...mutantsOf('frontends/amqp/endpoint/sessions.ts', null, [
    [
      'uses an attempt of an AMQP delivery in a passing condition, a missing permission',
      'if (isExcused) for',
      'if (isExcused && !isLost) for',
    ],
  ]),
  ...mutantsOf('broker/machine/amqp/settle.ts', null, [
    [
      'uses an attempt of an AMQP delivery in a passing condition, a lost member',
      '!isExcused && !charged',
      '!charged',
    ],
  ]),
]
