/** The whole procedure, on one host whose scripts get recorded answers. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { restore } from '../../../src/ops/restore/restore.ts'
import { FakePorts } from '../deploy/fake-ports.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

const FILE = `{version: 1, cluster: c, security: open, settings: {log: {segmentBytes: 64MiB}},
  hostSets: [{hosts: [a], groups: [{name: g}]}]}`
const ANSWERS = Object.entries({
  'echo end facts': 'program dledger\nend facts',
  'df -Pk': '1 1 1',
  'snapshot list': '{"groups": [{"backups": [{"id": "newest"}]}]}',
  'snapshot inspect': `{"savedAtMs": 1, "segmentBytes": ${2 ** 26}}`,
})

test('a restore whose group does not answer keeps its journal, and the repeat restores no member twice', async () => {
  const directory = temporaryDirectory()
  writeFileSync(join(directory, 'deployment.yaml'), FILE)
  const restored: string[] = []
  const verdicts: object[] = []
  const ports = new FakePorts(
    async (_host, script) => {
      restored.push(...(/snapshot restore .* --cluster-id (\S+)/.exec(script)?.slice(1) ?? []))
      if (/\|\| cat \S+identity\.json$/.test(script))
        return JSON.stringify({ clusterId: restored[0], memberId: 1 })
      return ANSWERS.find(([part]) => script.includes(part))?.[1] ?? ''
    },
    { check: async () => verdicts },
  )
  const request = { directory, from: { host: 'a', path: '/backups' }, scratch: '/var/tmp', waitMs: 5_000 }
  const hasJournal = (): boolean => existsSync(join(directory, 'unfinished-restore.json'))

  await expect(ports.finish(restore(request, ports))).rejects.toThrow('The restore is unfinished')
  expect(hasJournal()).toBe(true)

  verdicts.push({ group: 'g', clusterId: restored[0], verdict: 'healthy', members: [], reasons: [] })
  const result = await ports.finish(restore(request, ports))
  expect(result).toMatchObject({ groups: [{ group: 'g', backup: 'newest', clusterId: restored[0] }] })
  expect(ports.lines).toContain('Continuing an unfinished restore.')
  expect([restored.length, hasJournal(), ports.locked.size]).toEqual([1, false, 0])
})
