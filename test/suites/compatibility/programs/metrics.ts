/** The names, types and label names of the metrics. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { eventually } from '../../../../harness/wait.ts'
import type { Build } from '../builds.ts'
import type { Run } from '../run.ts'
import { connectClient } from './client.ts'
import { createTopic } from './topics.ts'

const LAG = 'rocketmq_consumer_lag_messages'
/** Every series has some of these labels, and the reference does not repeat them. */
const COMMON_LABELS = ['cluster', 'group', 'peer_id', 'node_type', 'node_id']

export async function observeMetrics(run: Run): Promise<void> {
  const { member, metricsUrl } = await run.startBroker()
  await createTopic(member, 'orders')
  const client = await connectClient(run, member.endpoint)
  await client.send('orders', { body: 'a' })
  const [message] = await client.consumer({ topic: 'orders', group: 'billing' }).receive()
  await message?.ack()
  await client.ledger('events').create()
  await client.ledger('events').append(['a'])

  const page = await eventually(async () => {
    const text = await (await fetch(`${metricsUrl}/metrics`)).text()
    expect(labelsOf(text, LAG)).toContain('consumer_group')
    return text
  })
  for (const name of [LAG, 'rocketmq_dledger_term'])
    run.record(`all labels of ${name}`, { labels: setOf(labelsOf(page, name)) })

  // Many series exist only after a fault or after some time, so the reference stands in for those that the page lacks.
  const documented = documentedLabels(run.build)
  const types = new Map(
    [...page.matchAll(/^# TYPE (\w+) (\w+)/gm)].map(([, name = '', type]) => [name, type]),
  )
  for (const name of new Set([...types.keys(), ...documented.keys()])) {
    const shown = labelsOf(page, name)
    const labels = (shown.length > 0 ? shown : (documented.get(name) ?? [])).filter(
      (label) => !COMMON_LABELS.includes(label),
    )
    run.record(name, { ...(types.has(name) && { type: types.get(name) }), labels: setOf(labels) })
  }
}

function labelsOf(page: string, name: string): string[] {
  const series = page.match(new RegExp(`^${name}(_count)?\\{.*\\}`, 'gm')) ?? []
  return series.join().match(/(?<=[{,])\w+(?==")/g) ?? []
}

function documentedLabels({ directory }: Build): Map<string, string[]> {
  const reference = readFileSync(join(directory, 'docs/reference/metrics.md'), 'utf8')
  const firstCells = (reference.match(/^\| `[^|]+/gm) ?? []).join()
  const metrics = [...firstCells.matchAll(/`(\w+)(?:\{(.*?)\})?`/g)]
  expect(metrics.map(([, name]) => name)).toContain(LAG)
  return new Map(metrics.map(([, name = '', labels = '']) => [name, labels.match(/\w+/g) ?? []]))
}

function setOf(names: readonly string[]): Record<string, true> {
  return Object.fromEntries(names.map((name) => [name, true]))
}
