import { expect, test } from 'vitest'
import { connectionFamilies, LIBRARIES_MAX } from '../../../src/health/metrics/connection-families.ts'
import { exposition } from '../../../src/observe/prometheus.ts'
import { Page } from '../../support/metrics-page.ts'

const JAVA = { kind: 'producer', language: 'JAVA', version: '5.0.7', group: '' }

test('connections are counted by library, protocol, group and mode', async () => {
  const classic = { ...JAVA, protocol: 'remoting', kind: 'broadcast pull', group: 'b' }
  const clients = [JAVA, JAVA, { ...JAVA, kind: 'simple', group: 'a' }, classic]
  const page = new Page(await exposition(connectionFamilies(clients, 10), {}))
  expect(page.series.map(({ labels, value }) => [...Object.values(labels), value].join())).toEqual([
    'java,5.0.7,grpc,2',
    'a,java,5.0.7,grpc,pop,false,1',
    'b,java,5.0.7,remoting,pull,false,1',
  ])
})

test('clients cannot create unlimited series, and the total stays right', async () => {
  const clients = Array.from({ length: 500 }, (_, n) => ({
    ...JAVA,
    kind: 'push',
    group: `g${n}`,
    version: `${n}"\n`.repeat(1000),
  }))
  const page = new Page(await exposition(connectionFamilies(clients, 3), {}))
  expect(page.series).toHaveLength(LIBRARIES_MAX + 1)
  expect(page.by('consumer_group', 'rocketmq_consumer_connections')).toEqual({
    g0: 1,
    g1: 1,
    g2: 1,
    '(other)': 497,
  })
  expect(page.text.length).toBeLessThan(20_000)
})
