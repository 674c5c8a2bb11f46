/** What each attribute does in each protocol. `matrix.slow.test.ts` observes every cell, and `npm run generate` writes the page. */
import type { Attribute } from '../../../src/base/attributes/attribute.ts'
import { GROUP_ATTRIBUTES } from '../../../src/base/attributes/group.ts'
import { TOPIC_ATTRIBUTES } from '../../../src/base/attributes/topic.ts'
import { table, withGenerated } from '../../support/source/generated-tables.ts'

export const REFERENCE_PATH = 'docs/reference/features-by-protocol.md'

export const PROTOCOLS = [
  'gRPC receive',
  'gRPC pull',
  'Classic pull',
  'Classic pop',
  'MQTT',
  'JMS queue',
  'JMS subscription',
  'JMS topic',
] as const

/** Why an attribute has no effect on a protocol. */
const REASONS = {
  ownOffsets: 'The client chooses its queues and offsets, so it decides this itself.',
  classicOnly: 'The attribute exists only for classic consumers that pull.',
  noLite: 'An MQTT name that begins with a LITE topic is stored in the topic `MQTT`.',
  ownDelay: 'The client sets the delay of each retry, and its protocol cannot send it that of the group.',
  amqpOnly: 'Messages that this protocol sends have the default JMS priority.',
  jmsGroups: 'A message group always goes to one [JMS consumer](../using/jms.md) at a time.',
  oldest: 'A JMS queue always starts at its oldest message.',
  logOrder:
    'MQTT delivers in the order of publication. Other consumers get its messages with the lowest priority.',
  byName:
    'MQTT subscribers read by name and not from a topic. Their backlog has the retention of the log, and only [access control](permissions.md#mqtt) stops their deliveries.',
}

/** `noGroup`: the consumer has no consumer group. `toolsOnly`: the attribute is only stored, and reported to RocketMQ's tools. */
const STATED_IN_PROSE = ['applies', 'noGroup', 'toolsOnly'] as const

export type Cell = 'refused' | keyof typeof REASONS | (typeof STATED_IN_PROSE)[number]

/** A row's name is an attribute's key, optionally with a value. Its cells are in the order of `PROTOCOLS`. */
export const TOPIC_ROWS = rowsOf(`
  messageType=PRIORITY  applies      ownOffsets   ownOffsets  applies      logOrder     applies      applies      applies
  messageType=LITE      applies      refused      refused     refused      noLite       refused      refused      refused
  destination           applies      applies      applies     applies      applies      applies      applies      applies
  jmsPriority           amqpOnly     amqpOnly     amqpOnly    amqpOnly     amqpOnly     applies      applies      applies
  queueCount            applies      applies      applies     applies      applies      applies      applies      applies
  permission=read       applies      applies      applies     applies      applies      applies      applies      applies
  permission=write      applies      applies      applies     applies      byName       applies      applies      applies
  retentionMs           applies      applies      applies     applies      byName       applies      applies      applies
  retentionKind         applies      applies      applies     applies      applies      applies      applies      applies
  keepUnconsumed        applies      applies      applies     applies      byName       applies      applies      applies
  liteExpirationMs      applies      applies      refused     refused      noLite       refused      refused      refused
  writeQueueCount       applies      applies      applies     applies      applies      applies      applies      applies
  readQueueCount        classicOnly  classicOnly  applies     classicOnly  classicOnly  classicOnly  classicOnly  classicOnly
  order                 toolsOnly    toolsOnly    toolsOnly   toolsOnly    toolsOnly    toolsOnly    toolsOnly    toolsOnly
`)

export const GROUP_ROWS = rowsOf(`
  start                         applies      ownOffsets   applies     applies      noGroup  oldest       applies      noGroup
  attemptsMax                   applies      ownOffsets   applies     applies      noGroup  applies      applies      noGroup
  backoff                       applies      ownOffsets   applies     ownDelay     noGroup  applies      applies      noGroup
  fifo                          applies      ownOffsets   ownOffsets  applies      noGroup  refused      refused      noGroup
  unordered                     applies      ownOffsets   ownOffsets  applies      noGroup  jmsGroups    jmsGroups    noGroup
  liteExclusive                 applies      refused      refused     refused      noGroup  refused      refused      refused
  liteResetOnTakeover           applies      refused      refused     refused      noGroup  refused      refused      refused
  liteResetOnUnsubscribe        applies      refused      refused     refused      noGroup  refused      refused      refused
  liteEventsMax                 toolsOnly    toolsOnly    toolsOnly   toolsOnly    noGroup  toolsOnly    toolsOnly    noGroup
  liteWildcard                  applies      refused      refused     refused      noGroup  refused      refused      refused
  priorityFactor                applies      ownOffsets   ownOffsets  applies      noGroup  applies      applies      noGroup
  liteSubscriptionQuota         applies      refused      refused     refused      noGroup  refused      refused      refused
  paused                        applies      applies      applies     applies      noGroup  applies      applies      noGroup
  denyBroadcast                 classicOnly  classicOnly  applies     classicOnly  noGroup  classicOnly  classicOnly  noGroup
  retryQueueCount               classicOnly  classicOnly  applies     classicOnly  noGroup  classicOnly  classicOnly  noGroup
  consumeFromMinDisabled        toolsOnly    toolsOnly    toolsOnly   toolsOnly    noGroup  toolsOnly    toolsOnly    noGroup
  consumeTimeoutMinute          toolsOnly    toolsOnly    toolsOnly   toolsOnly    noGroup  toolsOnly    toolsOnly    noGroup
  whichBrokerWhenConsumeSlowly  toolsOnly    toolsOnly    toolsOnly   toolsOnly    noGroup  toolsOnly    toolsOnly    noGroup
  deliveryRateMax               applies      applies      applies     applies      noGroup  applies      applies      noGroup
  inFlightMax                   applies      ownOffsets   ownOffsets  applies      noGroup  applies      applies      noGroup
`)

/** The start and the back-off span several fields, so `GROUP_ATTRIBUTES` lacks them. */
export const ATTRIBUTES: Readonly<Record<string, Partial<Attribute>>> = {
  ...TOPIC_ATTRIBUTES,
  ...GROUP_ATTRIBUTES,
  start: { flag: '--from' },
  backoff: { flag: '--backoff' },
}

/** The page with current tables between its `generated` markers. */
export function withCurrentTables(page: string): string {
  return withGenerated(page, { topics: tableOf(TOPIC_ROWS), groups: tableOf(GROUP_ROWS) })
}

function rowsOf(text: string): [string, Cell[]][] {
  const lines = text
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/ +/))
  return lines.map(([name, ...cells]) => [name, cells as Cell[]])
}

/** One row for all attributes that have the same exception for the same consumers. */
function tableOf(rows: readonly [string, Cell[]][]): string {
  const exceptions = rows.flatMap(([name, cells]) =>
    [...new Set(cells)]
      .filter((cell) => !STATED_IN_PROSE.includes(cell))
      .map((cell) => ({ name, cell, consumers: PROTOCOLS.filter((_, at) => cells[at] === cell).join(', ') })),
  )
  const merged = Map.groupBy(exceptions, ({ cell, consumers }) => `${cell} ${consumers}`).values()
  const lines = merged.map((same) => [
    same.map(({ name }) => labelOf(name)).join(', '),
    same[0].consumers,
    resultOf(same[0].cell),
  ])
  return table(['Attributes', 'Consumers', 'Result'], [...lines])
}

function labelOf(name: string): string {
  const [key, ...value] = name.split('=')
  return `\`${[ATTRIBUTES[key].flag?.split(' ')[0] ?? ATTRIBUTES[key].label?.en, ...value].join(' ')}\``
}

function resultOf(cell: Cell): string {
  if (cell === 'refused') return 'The client gets an error.'
  if (!(cell in REASONS)) throw new Error(`the cell ${cell} names no reason`)
  return `No effect. ${REASONS[cell]}`
}
