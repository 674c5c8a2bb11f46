import { readFileSync } from 'node:fs'
import { X509Certificate } from 'node:crypto'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { init } from '../../../src/ops/deployment/init.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

const REQUEST = {
  hosts: ['a'],
  cluster: 'c',
  group: 'g',
  groups: 1,
  data: '/var/lib/dledger',
  port: 8081,
  peerPort: 40_911,
  metricsPort: 9090,
  namesrvPort: 9876,
}

test('init returns where it has saved the steps, and dates the certificates by its clock', async () => {
  const [out, clock] = [temporaryDirectory(), new ManualClock()]
  const result = await init({ ...REQUEST, out }, clock)
  const stepsPath = join(out, 'README')
  expect(result).toMatchObject({ type: 'hostSet', hosts: ['a'], stepsPath, warnings: [] })
  expect(readFileSync(stepsPath, 'utf8')).toContain('member init')
  for (const name of ['ca.crt', 'a/member.crt', 'a/namesrv.crt']) {
    const { validFrom } = new X509Certificate(readFileSync(join(out, name)))
    expect(Math.abs(clock.wall() - Date.parse(validFrom))).toBeLessThanOrEqual(86_400_000)
  }
})
