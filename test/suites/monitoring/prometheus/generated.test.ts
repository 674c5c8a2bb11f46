/** A real Prometheus scrapes the members of `init` with the configuration that `init` has generated. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { WAIT } from '../../../../harness/wait.ts'
import { ClosedSite, onLoopback } from '../../integration/cluster/closed-site.ts'
import { RULES, shipped } from '../shipped.ts'
import { Prometheus } from './server.ts'

const site = new ClosedSite()
let prometheus: Prometheus | undefined

beforeAll(() => site.open())
afterAll(async () => {
  await prometheus?.close()
  await site.close()
})

test('the generated job scrapes every member, and a job without a user fails', async () => {
  const config = parse(onLoopback(site.read('prometheus-scrape.yaml')))
  const [job] = config.scrape_configs
  const { static_configs } = job
  expect({ ...parse(shipped('prometheus.yaml')).scrape_configs[0], static_configs }).toEqual(job)
  config.scrape_configs.push({ job_name: 'anonymous', static_configs })
  const files = Object.fromEntries(['ca.crt', 'metrics.secret'].map((name) => [name, site.read(name)]))
  const server = (prometheus = await Prometheus.startWith(config, files))
  const values = async (query: string): Promise<number[]> =>
    (await server.query(query)).map(({ value }) => value)
  await vi.waitFor(async () => {
    expect(await values('up{job="dledger"}')).toEqual([1, 1, 1])
    expect(await values('up{job="anonymous"}')).toEqual([0, 0, 0])
  }, WAIT)
  expect(await values('count(rocketmq_dledger_role)')).toEqual([3])
  expect(await server.get('targets')).toContain('401 Unauthorized')
  expect((await server.get('rules')).match(/"type":"alerting"/g)).toHaveLength(RULES.length)
})
