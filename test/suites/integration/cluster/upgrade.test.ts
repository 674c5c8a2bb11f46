/** A rolling upgrade from the last release. test/suites/upgrade covers every protocol in the full run. */
import { expect, test } from 'vitest'
import { projectFolder } from '../../../../harness/processes.ts'
import { LAST_RELEASE } from '../../../../harness/releases.ts'
import { withOlder } from '../../../../jepsen-like/builds/build.ts'
import { commandOf, type RunOptions } from '../../../../jepsen-like/options.ts'
import { startOfficialTraffic } from '../../upgrade/official-traffic.ts'
import { ReleasedCli } from '../../upgrade/released-cli.ts'
import { digestsAgree, rollUpgrade, startReleasedGroup } from '../../upgrade/rolling-upgrade.ts'

test('the chaos runs upgrade from the last release by default', () => {
  const { options } = commandOf([]) as { options: RunOptions }
  expect(withOlder(options, projectFolder()).upgradeFrom).toBe(LAST_RELEASE.commit)
})

test('the official client loses nothing in a rolling upgrade from the last release, and mixed members agree', async () => {
  const aging = await startReleasedGroup()
  const traffic = await startOfficialTraffic(aging.group.endpoints)
  await rollUpgrade(aging, () => Promise.all(traffic.map((one) => one.progress())))
  await Promise.all(traffic.map((one) => one.finish()))
  await digestsAgree(aging)
  await new ReleasedCli(aging).checkBackup()
})
