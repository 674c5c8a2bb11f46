/** The README's table of performance, in both languages, from docs/figures.json. */
import { factOf } from './facts.ts'

type Texts = readonly [english: string, chinese: string]

const TABLE = /(?<=<!-- performance (en|zh) -->\n)[^]*?(?=<!-- \/performance -->)/
const HEAD: Texts = ['Workload | dledger | Relative to', '负载 | dledger | 与其他系统之比']
const STOCK_CLIENTS: Readonly<Record<string, Texts>> = {
  'java-classic': ['Java classic client, messages/s', 'Java Remoting 客户端，条/秒'],
  'java-grpc': ['Java gRPC client, messages/s', 'Java gRPC 客户端，条/秒'],
  'go-grpc': ['Go gRPC client, messages/s', 'Go gRPC 客户端，条/秒'],
}
const GENERATOR: readonly (readonly [load: string, field: string, ...label: Texts])[] = [
  ['flow', 'perSecond', 'Load generator, messages/s', '压测程序，条/秒'],
  [
    'fan-out',
    'perSecond',
    'Load generator, four consumer groups, deliveries/s',
    '压测程序，四个消费者组，投递次数/秒',
  ],
  ['backlog', 'perSecond', 'Load generator, draining a backlog, messages/s', '压测程序，消费积压消息，条/秒'],
  [
    'latency',
    'p99Ms',
    'Load generator at 2,000/s, p99 to delivery in ms',
    '压测程序，每秒 2,000 条时投递延迟的 p99，毫秒',
  ],
  [
    'fan-out',
    'megabytes',
    'Memory of a node with four consumer groups, MB',
    '四个消费者组时的单节点内存，MB',
  ],
]

export function withPerformanceTable(page: string): string {
  return page.replace(
    TABLE,
    (_, language) =>
      `\n${rows(language === 'en' ? 0 : 1)
        .map((row) => `| ${row} |\n`)
        .join('')}\n`,
  )
}

function rows(language: 0 | 1): string[] {
  const value = (name: string): string => factOf(name).toLocaleString('en-US')
  return [
    HEAD[language],
    '--- | --- | ---',
    ...Object.entries(STOCK_CLIENTS).map(
      ([client, label]) =>
        `${label[language]} | ${value(`stock.${client}.perSecond`)} | Apache RocketMQ ${value(`stock.${client}.perSecondRatio`)}`,
    ),
    ...GENERATOR.map(([load, field, ...label]) => {
      const [nats, kafka] = ['nats', 'kafka'].map((peer) => value(`job.${load}.${peer}.${field}Ratio`))
      return `${label[language]} | ${value(`job.${load}.dledger.${field}`)} | NATS ${nats}, Kafka ${kafka}`
    }),
  ]
}
