/** `produce`: sends messages for trying things. */
import { type Command, Option } from 'commander'
import { DELAY_MS_MAX, MESSAGE_BODY_BYTES_MAX } from '../../base/limits.ts'
import { MessagingClient, type OutgoingMessage, type Sent } from '../../client/messaging.ts'
import { AdminClient, withTopicHint } from '../clients/admin-client.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { note, say } from '../output/terminal.ts'
import { whole } from '../options/whole-option.ts'

const EXAMPLES = `Examples:
  npm run cli -- produce hello "first message"
  npm run cli -- produce hello "paid" --tag payment --key order-1
  npm run cli -- produce hello --count 1000 --size 1024    send 1,000 messages of 1 KiB
  npm run cli -- produce later "remind me" --delay 30      requires a DELAY topic
  npm run cli -- produce carts "add" --message-group ann   requires a FIFO topic
  npm run cli -- produce jobs "urgent" --priority 7        requires a PRIORITY topic
`
const IN_FLIGHT_MAX = 32
/** Well below what a member queues for its leader, so that large bodies are not refused as busy. */
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024
const COUNT_MAX = 100_000_000
/** The field has 32 bits with a sign. */
const PRIORITY_MAX = 0x7fff_ffff
const FILLER = 'abcdefghijklmnopqrstuvwxyz'

interface ProduceOptions extends CommonOptions {
  readonly tag?: string
  readonly key?: string
  readonly count: number
  readonly size?: number
  readonly delay?: number
  readonly messageGroup?: string
  readonly priority?: number
}

/** Adds the command. */
export function addProduceCommand(program: Command): void {
  withCommonOptions(program.command('produce <TOPIC> [BODY]'))
    .description('send messages, for testing')
    .option('--tag <TAG>', 'message tag, for consumer filters')
    .option('--key <KEY>', 'message key, for queries')
    .option(
      '--count <N>',
      'number of messages; if more than one, the bodies are numbered',
      whole(1, COUNT_MAX),
      1,
    )
    .option('--delay <SECONDS>', 'delay the delivery (DELAY topics)', whole(1, DELAY_MS_MAX / 1000))
    .addOption(
      new Option('--message-group <NAME>', 'message group whose order is kept (FIFO topics)').conflicts([
        'delay',
        'priority',
      ]),
    )
    .addOption(
      new Option('--priority <N>', 'priority; higher values are delivered first (PRIORITY topics)')
        .argParser(whole(0, PRIORITY_MAX))
        .conflicts('delay'),
    )
    .option('--size <BYTES>', 'pad each body to this size', whole(1, MESSAGE_BODY_BYTES_MAX))
    .addHelpText('before', EXAMPLES)
    .action(produce)
}

async function produce(topic: string, body: string | undefined, options: ProduceOptions): Promise<void> {
  const { addresses } = endpointsOf(options)
  const client = new MessagingClient(addresses)
  const admin = new AdminClient(addresses)
  const started = performance.now()
  try {
    const last = await withTopicHint(admin, topic, () => sendAll(client, topic, body, options))
    report(topic, last, options, performance.now() - started)
  } finally {
    await client.close()
    admin.close()
  }
}

/** Sends all messages, some at a time, and returns what became of the last one. */
async function sendAll(
  client: MessagingClient,
  topic: string,
  body: string | undefined,
  options: ProduceOptions,
): Promise<Sent | undefined> {
  let next = 0
  let last: Sent | undefined
  let done = 0
  let toldMs = performance.now()
  const work = async (): Promise<void> => {
    while (next < options.count) {
      const sent = await client.send(topic, [messageOf(next++, body, options)])
      done++
      last = sent.at(-1)
      if (performance.now() - toldMs > 2_000) {
        toldMs = performance.now()
        note(`${done} of ${options.count} sent ...`)
      }
    }
  }
  const workers = Math.min(IN_FLIGHT_MAX, options.count, Math.ceil(IN_FLIGHT_BYTES_MAX / (options.size ?? 1)))
  try {
    await Promise.all(Array.from({ length: workers }, work))
  } finally {
    // After a failure the other workers send nothing more.
    next = options.count
  }
  return last
}

/** The message with the number `n`, counted from 0. */
export function messageOf(
  n: number,
  body: string | undefined,
  options: Pick<ProduceOptions, 'tag' | 'key' | 'count' | 'size' | 'delay' | 'messageGroup' | 'priority'>,
): OutgoingMessage {
  const several = options.count > 1
  const text = [body ?? (several ? 'message' : 'hello'), ...(several ? [String(n + 1)] : [])].join(' ')
  const bytes = Buffer.from(text)
  const filled =
    options.size === undefined || options.size <= bytes.length
      ? bytes
      : Buffer.concat([bytes, Buffer.alloc(options.size - bytes.length, ` ${FILLER}`)])
  const dueMs = options.delay === undefined ? undefined : Date.now() + options.delay * 1_000
  const { tag, messageGroup, priority } = options
  const keys = options.key === undefined ? [] : [options.key]
  return { body: filled, tag, keys, dueMs, messageGroup, priority }
}

function report(topic: string, last: Sent | undefined, options: ProduceOptions, ms: number): void {
  if (options.json === true) {
    say(JSON.stringify({ topic, sent: options.count, last, ms: Math.round(ms) }))
  } else if (options.count === 1) {
    say(
      `Sent to ${topic} at offset ${last?.offset ?? 0} with the id ${last?.messageId ?? ''}, in ${ms.toFixed(0)} ms.`,
    )
  } else {
    const rate = Math.round((options.count / ms) * 1_000)
    say(`Sent ${options.count} messages to ${topic} in ${(ms / 1_000).toFixed(1)} s, ${rate} a second.`)
  }
}
