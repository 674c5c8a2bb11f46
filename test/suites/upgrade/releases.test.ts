/** docs/operating/upgrade.md from the last release, under every protocol, with stored state, a standby and the release's CLI. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runCli } from '../../../harness/clients/cli.ts'
import { loopbackPlace } from '../../../harness/member.ts'
import { WAIT } from '../../../harness/wait.ts'
import type { AgingGroup } from '../integration/storage/aging-group.ts'
import { startOfficialTraffic } from './official-traffic.ts'
import { PROTOCOLS } from './protocols.ts'
import { ReleasedCli } from './released-cli.ts'
import { digestsAgree, rollUpgrade, startReleasedGroup } from './rolling-upgrade.ts'
import { startRoutes } from './route-traffic.ts'
import { DEADLINE_MS, type StateChecks, STORED_STATES } from './stored-state.ts'

test('a rolling upgrade from the last release loses nothing, and the released CLI still works', async () => {
  const aging = await startReleasedGroup()
  const voters = [...aging.group.members]
  const releasedCli = new ReleasedCli(aging)
  const newCli = (...args: string[]): Promise<string> => runCli([...args, '-e', aging.leader.endpoint])
  const backup = join(aging.group.folder, 'before-upgrade.dls')

  await addStandby(aging)
  const states: StateChecks[] = []
  for (const create of STORED_STATES) states.push(await create(aging))
  await releasedCli.checkCommands('before')
  await newCli('status', '--wait', 'healthy')
  await newCli('snapshot', 'save', backup)

  const traffic = await startOfficialTraffic(voters.map(({ endpoint }) => endpoint))
  for (const protocol of PROTOCOLS) traffic.push(...(await startRoutes(protocol, voters)))
  await rollUpgrade(aging, async () => {
    await Promise.all([
      newCli('status', '--wait', 'healthy'),
      releasedCli.checkStatus(),
      ...traffic.map((one) => one.progress()),
    ])
  })
  expect(await newCli('site', 'status', '--wait')).toContain('west')
  await releasedCli.checkCommands('after')
  await Promise.all(traffic.map((one) => one.finish()))

  for (const state of states) await state.afterUpgrade?.()
  aging.advance(2 * DEADLINE_MS)
  for (const state of states) await state.afterDeadline?.()
  await aging.turnLogOver()
  for (const state of states) await state.afterRetention?.()
  await digestsAgree(aging)
  await runCli(['snapshot', 'verify', backup])
  await releasedCli.checkBackup()
})

/** The standby runs the leader's version. */
async function addStandby(aging: AgingGroup): Promise<void> {
  const { id, admin, peerAddress, endpoint } = await aging.group.grow(
    await loopbackPlace(),
    aging.leader.program,
  )
  await expect.poll(() => admin.describeMember(), WAIT).toBeDefined()
  const place = ['--id', `${id}`, '--peer', peerAddress, '--client', endpoint]
  await aging.cli('member', 'add', ...place, '--standby', '--site', 'west')
  await aging.group.healthy()
}
