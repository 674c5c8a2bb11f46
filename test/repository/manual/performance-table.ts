/** The README's table of performance, in both languages, from docs/figures.json. */
import { factOf } from './facts.ts'

type Texts = readonly [english: string, chinese: string]

const TABLE = /(?<=<!-- performance (en|zh) -->\n)[^]*?(?=<!-- \/performance -->)/
const HEAD: Texts = ['Workload | Better | dledger | Ratio to', '负载 | 指标方向 | dledger | 与其他系统之比']
const HIGHER: Texts = ['higher', '越高越好']
const LOWER: Texts = ['lower', '越低越好']
const JAVA_CLASSIC: Texts = ['Java classic client, messages/s', 'Java Remoting 客户端，条/秒']
const ONE_BROKER: Texts = ['Apache RocketMQ', 'Apache RocketMQ']
const STOCK_CLIENTS: readonly (readonly [figure: string, label: Texts, peer: Texts])[] = [
  ['stock.java-classic.perSecond', JAVA_CLASSIC, ONE_BROKER],
  [
    'stock-controller.java-classic.perSecond',
    JAVA_CLASSIC,
    ['Apache RocketMQ in controller mode', 'Apache RocketMQ Controller 模式'],
  ],
  ['stock.java-grpc.perSecond', ['Java gRPC client, messages/s', 'Java gRPC 客户端，条/秒'], ONE_BROKER],
  [
    'stock.go-grpc.perSecond',
    ['Go gRPC client with default threads, messages/s', 'Go gRPC 客户端（默认线程数），条/秒'],
    ONE_BROKER,
  ],
  [
    'stock.java-classic.latency.p99Ms',
    [
      'Java classic client at 200/s, p99 to delivery in ms',
      'Java Remoting 客户端，每秒 200 条时投递延迟的 p99，毫秒',
    ],
    ONE_BROKER,
  ],
]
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
    'Memory of a member with four consumer groups, MB',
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
  const better = (figure: string): string => (figure.endsWith('perSecond') ? HIGHER : LOWER)[language]
  return [
    HEAD[language],
    '--- | --- | --- | ---',
    ...STOCK_CLIENTS.map(
      ([figure, label, peer]) =>
        `${label[language]} | ${better(figure)} | ${value(figure)} | ${peer[language]} ${value(`${figure}Ratio`)}`,
    ),
    ...GENERATOR.map(([load, field, ...label]) => {
      const [nats, kafka] = ['nats', 'kafka'].map((peer) => value(`job.${load}.${peer}.${field}Ratio`))
      return `${label[language]} | ${better(field)} | ${value(`job.${load}.dledger.${field}`)} | NATS ${nats}, Kafka ${kafka}`
    }),
  ]
}
