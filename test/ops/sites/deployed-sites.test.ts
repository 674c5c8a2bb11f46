/** The whole procedure of `site failover`, on a model that interprets the scripts for the hosts. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { failOverDeployment } from '../../../src/ops/sites/deployed-sites.ts'
import { FakePorts } from '../deploy/fake-ports.ts'
import { temporaryDirectory, TwoSites } from './two-sites.ts'

const FILE = `{version: 1, cluster: c, security: open, joins: ["other:8081"],
  hostSets: [{sites: {east: [h1, h2, h3], west: [h4, h5, h6]}, groups: [{name: g}]}]}`

test('a failover needs consent, contacts only the surviving site, and rejoins the group from there', async () => {
  const directory = temporaryDirectory()
  writeFileSync(join(directory, 'deployment.yaml'), FILE)
  const sites = new TwoSites([9, 9, 9], [4, 6, 5])
  const contacted = new Set<string>()
  const rejoined: unknown[] = []
  const leader = { group: 'g', members: [{ endpoint: 'h5:8081', status: { role: 'leader' } }] }
  const ports = new FakePorts(
    async (host, script, options) => {
      contacted.add(host)
      const [member] = sites.members.filter((one) => one.host === host)
      const words = /dledger-cli (.*) -c /.exec(script)?.[1]
      if (words !== undefined) return member.run(words.split(' '), options)
      if (script.includes('systemctl stop')) await member.stop()
      if (script.includes('systemctl start')) await member.start()
      return ''
    },
    {
      check: async () => (sites.moved.length > 1 && sites.stopped.length === 0 ? [leader] : []),
      async rejoin(groups) {
        rejoined.push(groups)
        return ['a warning']
      },
    },
  )
  const request = { directory, to: 'west', waitMs: 60_000 }

  expect(await ports.finish(failOverDeployment(request, ports))).toMatchObject({ done: false })
  expect([sites.moved, sites.stopped, rejoined]).toEqual([[], [], []])

  const result = await ports.finish(failOverDeployment({ ...request, acceptDataLoss: true }, ports))
  expect(result).toMatchObject({ done: true, groups: [{ group: 'g', lastIndex: 6 }] })
  expect(sites.moved).toEqual([4, 5, 6])
  expect([...contacted]).toEqual(['h4', 'h5', 'h6'])
  expect(rejoined).toEqual([[['other:8081'], ['h4:8081', 'h5:8081', 'h6:8081']]])
  expect(ports.lines.at(-1)).toBe('note: a warning')
  expect([ports.locked.size, ports.clock.timers]).toEqual([0, 0])
})
