import { expect, test } from 'vitest'
import { directoryWith, edit, Workstation } from './workstation.ts'

const GROUPS = ['g0', 'g1', 'g2']
const groupIn = (path: string): string => /g\d/.exec(path)?.[0] ?? ''
/** By host: one disk for all groups, one for each, and one for each but with the log of g1 on the disk of g0. */
const DISKS: Record<string, (path: string) => string> = {
  a: () => 'one',
  b: groupIn,
  c: (path) => (path.endsWith('g1/log') ? 'g0' : groupIn(path)),
}

test('deploy and restore count the members on each file system, and a setting overrides the count', async () => {
  const [station, conf] = [new Workstation(), directoryWith()]
  edit(conf, '{name: g0, layout: single}', GROUPS.map((name) => `{name: ${name}}`).join())
  station.fileSystemOf = (host, path) => DISKS[host](path)
  const shares = (): string[] =>
    Object.keys(DISKS).map((host) =>
      GROUPS.map((group) => station.model.host(host).processes.get(group).config.log.diskSharedBy).join(),
    )
  await station.deploy(conf)
  expect(shares()).toEqual(['3,3,3', '1,1,1', '2,2,1'])
  expect(await station.deploy(conf)).toMatchObject({ steps: [] })
  const open = station.ports.openCluster
  station.ports.openCluster = () => ({ ...open(), rejoin: async () => ({ changes: [], warnings: [] }) })
  await station.restore(conf)
  expect(shares()).toEqual(['3,3,3', '1,1,1', '2,2,1'])
  edit(conf, '64MiB', '64MiB, diskSharedBy: 5')
  await station.deploy(conf)
  expect(shares()).toEqual(['5,5,5', '5,5,5', '5,5,5'])
})
