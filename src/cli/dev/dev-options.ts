/** Parses `--host`, `--set` and `--topic` of `dev`. */
import { isIP } from 'node:net'
import { resolve } from 'node:path'
import { InvalidArgumentError } from 'commander'
import { TOPIC_TYPES } from '../../base/attributes/topic.ts'
import { messageOf } from '../../base/errors.ts'
import { storedName } from '../../base/text/display-names.ts'
import { checkNewTopic } from '../../base/text/request-rules.ts'
import { nearest } from '../../base/text/suggest.ts'
import { configKeys } from '../../config/config-keys.ts'
import { brokerSchema } from '../../config/config-schema.ts'
import type { DevSettings, DevTopic } from '../../ops/dev/dev-plan.ts'

/** The keys on which the supervisor or the addresses that it prints depend. */
const RESERVED_KEYS: readonly (readonly [keys: RegExp, advice: string])[] = [
  [/^(?:id|members|bootstrap|join)$/, 'use --nodes and --groups'],
  [/^data$/, 'use --data'],
  [/^(?:listen\..*|\w+\.listen|nameServers)$/, 'use --host and the port options'],
  [/^auth\.(?:mode|firstUserFile)$/, 'use --auth'],
  [/^(?:(?:remoting|mqtt|amqp)\.enabled|tls\.mode)$/, 'it serves every protocol, with and without TLS'],
  [
    /^console\.enabled$/,
    'it always serves the console and prints its address; only a member that "broker" starts can run without it',
  ],
]

export function parseHost(text: string): string {
  if (isIP(text) !== 0 || /^[a-z][\w.-]{0,252}$/i.test(text)) return text
  throw new InvalidArgumentError('give an IP address or a host name, without a port.')
}

/** The value stays text, which the configuration reads as it reads an environment variable. */
export function addSetting(text: string, earlier: DevSettings = {}): DevSettings {
  const [, name, value] = /^([^=]+)=(.+)$/s.exec(text) ?? []
  if (name === undefined || value === undefined) throw new InvalidArgumentError('give KEY=VALUE.')
  const keys = configKeys(brokerSchema)
  const key = keys.find((one) => one.name === name)
  if (key === undefined) {
    const meant = nearest(
      name,
      keys.map((one) => one.name),
    )
    throw new InvalidArgumentError(
      `a member has no such key${meant === undefined ? '.' : `; did you mean ${meant}?`}`,
    )
  }
  const advice = RESERVED_KEYS.find(([reserved]) => reserved.test(name))?.[1]
  if (advice !== undefined) throw new InvalidArgumentError(`dev sets ${name} itself: ${advice}.`)
  return { ...earlier, [name]: key.type === 'path' ? resolve(value) : value }
}

export function addTopic(text: string, earlier: readonly DevTopic[] = []): DevTopic[] {
  const [, typed = '', type = 'NORMAL'] = /^([^:]*)(?::(.*))?$/s.exec(text) ?? []
  const name = storedName(typed)
  try {
    checkNewTopic(name)
  } catch (error) {
    throw new InvalidArgumentError(`${messageOf(error)}.`)
  }
  const messageType = new Map(Object.entries(TOPIC_TYPES)).get(type.toUpperCase())
  if (messageType === undefined)
    throw new InvalidArgumentError(`the type is one of ${Object.keys(TOPIC_TYPES).join(', ')}.`)
  if (earlier.some((topic) => topic.name === name && topic.messageType !== messageType))
    throw new InvalidArgumentError('the topic is already given with another type.')
  return [...earlier, { name, messageType }]
}
