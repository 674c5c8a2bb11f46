/** The programs of `examples`, run as a reader would, against the group. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { TOPIC_TYPES, type TopicKind } from './case.ts'
import type { LanguageName } from './languages.ts'
import { EXAMPLES_CASE } from './options.ts'
import type { Run } from './run.ts'

const EXAMPLE_MS_MAX = 150_000
const FOLDER = 'examples'

interface Example {
  readonly file: string
  readonly language: LanguageName
  /** The topic to create, unless the example creates its own. */
  readonly topic?: string
  readonly kind?: TopicKind
  readonly env?: Readonly<Record<string, string>>
}

const EXAMPLES: readonly Example[] = [
  { file: 'orders/order-timeout.mjs', language: 'node', topic: 'order-timeouts', kind: 'delay' },
  { file: 'orders/idempotent-consumer.mjs', language: 'node' },
  { file: 'orders/payment.mjs', language: 'node' },
  { file: 'orders/cart.mjs', language: 'node' },
  { file: 'orders/outbox.mjs', language: 'node' },
  { file: 'orders/OrderTimeout.java', language: 'java', topic: 'order-timeouts-java', kind: 'delay' },
  { file: 'orders/idempotent_consumer.py', language: 'python', topic: 'account-bookings-py', kind: 'normal' },
  { file: 'ledger.py', language: 'python', env: { PYTHONPATH: 'proto' } },
]

/** All of the chosen languages beside each other: they mostly wait. */
export async function runExamples(run: Run): Promise<void> {
  await Promise.all(EXAMPLES.map((example) => runExample(run, example)))
}

async function runExample({ cluster, results, programs }: Run, example: Example): Promise<void> {
  const { file, language: name, topic, kind, env } = example
  const language = [...programs.keys()].find((one) => one.name === name)
  if (language === undefined) return
  const started = performance.now()
  const { admin, endpoint } = await cluster.group.leader()
  if (topic !== undefined && kind !== undefined) {
    await admin.call('CreateTopic', {
      name: topic,
      messageType: TOPIC_TYPES[kind],
      queueCount: 4,
      brokerGroups: cluster.topicGroups,
    })
  }
  // What runs the program of this language runs its examples, with another file as its last word.
  const command = [...(programs.get(language)?.slice(0, -1) ?? []), join(FOLDER, file), endpoint]
  const { code, text } = await runToEnd(command, { ...process.env, ...env })
  const lines = text.trim().split('\n')
  results.add({
    language: name,
    name: `${EXAMPLES_CASE} ${file}${cluster.suffix}`,
    outcome: code === 0 ? 'passed' : 'failed',
    text: code === 0 ? (lines.at(-1) ?? '') : `ended with ${code}: ${lines.slice(-5).join(' | ')}`,
    seconds: (performance.now() - started) / 1_000,
  })
}

function runToEnd(
  [program = '', ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<{ code: number; text: string }> {
  return new Promise((resolve) => {
    execFile(program, args, { timeout: EXAMPLE_MS_MAX, env }, (error, out, notes) => {
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), text: `${notes}${out}` })
    })
  })
}
