/** The part of a test broker that runs in the test's thread: it checks arguments, and passes each call to the worker. */
import { z } from 'zod'
import { storedName } from '../base/text/display-names.ts'
import { CALL_OPTIONS, parseArgument } from '../client/api/arguments.ts'
import type { BrokerOptions, ListedMessage, Member, TestBroker } from './api.ts'
import type { MessageData } from './list-messages.ts'
import { WorkerCalls } from './worker-calls.ts'

const TEXT = z
  .string()
  .max(4_096)
  .refine((text) => !text.includes('\0'), 'expected no NUL character')
const NAME = TEXT.min(1)
const STORED_NAME = NAME.transform(storedName)
const OPTIONS = CALL_OPTIONS.extend({
  topics: z.array(NAME).max(1_000).optional(),
  nodes: z.literal([1, 3]).default(1),
  set: z
    .record(
      NAME.regex(/^[^=]+$/),
      z.union([TEXT, z.number(), z.boolean()], {
        error: "expected a string, a number or a boolean, as in { 'retention.hours': 1 }",
      }),
    )
    .optional(),
  host: NAME.optional(),
  credentials: z.strictObject({ accessKey: NAME, secretKey: NAME }).optional(),
})
const CAUGHT_UP_OPTIONS = z.strictObject({
  topic: STORED_NAME.optional(),
  timeoutMs: z.int().min(0).max(3_600_000).default(30_000),
})

/**
 * Starts a broker on free ports and in a temporary directory, and resolves when every protocol is ready. The broker does
 * not keep this process alive, and ends with it. A failed start rejects with the broker's own error.
 */
export async function startBroker(options: BrokerOptions = {}): Promise<TestBroker> {
  const { signal, ...settings } = parseArgument('options', OPTIONS, options)
  signal?.throwIfAborted()
  const worker = new WorkerCalls(settings)
  // A later `stop` reports a failure of this one.
  const abort = (): void => void stop().catch(() => {})
  const stop = (): Promise<void> => {
    signal?.removeEventListener('abort', abort)
    return worker.stop()
  }
  signal?.addEventListener('abort', abort)
  const ready = await worker.call('ready').catch(async (error: unknown) => {
    await stop()
    signal?.throwIfAborted()
    throw error
  })
  for (const warning of ready.warnings) process.emitWarning(warning)

  const members = z.literal(['leader', ...ready.endpoints.map((_, index) => index + 1)])
  const checked = (member: Member): Member => parseArgument('member', members, member)
  function restart(member: Member): Promise<number>
  function restart(): Promise<void>
  async function restart(member?: Member): Promise<number | void> {
    return member === undefined ? worker.call('restartAll') : worker.call('fault', 'restart', checked(member))
  }
  const [first = '', ...others] = ready.endpoints
  return {
    endpoints: [first, ...others],
    nameServer: ready.nameServer,
    http: ready.http,
    mqtt: ready.mqtt ?? '',
    amqp: ready.amqp ?? '',
    console: ready.console,
    messages: async (topic) => {
      const stored = parseArgument('topic', STORED_NAME, topic)
      return Array.from(await worker.call('messages', stored), (message) =>
        listedMessage(message.topic === stored ? { ...message, topic } : message),
      )
    },
    caughtUp: async (group, waitOptions = {}) => {
      const { topic, timeoutMs } = parseArgument('options', CAUGHT_UP_OPTIONS, waitOptions)
      await worker.call('caughtUp', parseArgument('group', STORED_NAME, group), topic, timeoutMs)
    },
    makeDue: async (topic) => worker.call('makeDue', parseArgument('topic', STORED_NAME.optional(), topic)),
    reset: () => worker.call('reset'),
    leader: () => worker.call('leader'),
    kill: async (member) => worker.call('fault', 'kill', checked(member)),
    restart,
    pause: async (member) => worker.call('fault', 'pause', checked(member)),
    isolate: async (member) => worker.call('fault', 'isolate', checked(member)),
    heal: () => worker.call('heal'),
    stop,
    [Symbol.asyncDispose]: stop,
  }
}

/** Arrays and objects are copied, because Jest's strict comparisons reject those from outside its sandbox. */
function listedMessage(message: MessageData): ListedMessage {
  const body = Buffer.from(message.body)
  return {
    messageId: message.messageId,
    topic: message.topic,
    body,
    tag: message.tag,
    keys: [...message.keys],
    properties: { ...message.properties },
    messageGroup: message.messageGroup,
    bornAt: new Date(message.bornMs),
    deliverAt: message.deliveryMs ? new Date(message.deliveryMs) : undefined,
    isDue: message.isDue,
    text,
  }
}

/** All messages share this function, so that two listings of a message compare as equal. */
function text(this: ListedMessage): string {
  return Buffer.from(this.body).toString()
}
