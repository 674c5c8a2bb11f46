import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { cliProgram, runCli } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { eventually } from '../../../../harness/wait.ts'
import { listCopies } from '../../../../src/dledger/set-aside/copy-list.ts'
import { failOver } from '../../../../src/ops/sites/fail-over.ts'
import { returnSite } from '../../../../src/ops/sites/return-site.ts'
import type { SiteMember, SiteMembers } from '../../../../src/ops/sites/site-members.ts'
import { RealClock } from '../../../../src/store/real-clock.ts'

function siteMember(member: Member, site: string): SiteMember {
  return {
    group: 'g',
    host: site,
    site,
    stop: () => member.signal('SIGTERM'),
    start: async () => (member.alive ? undefined : member.start()),
    async run(words, { input, output } = {}) {
      const running = promisify(execFile)(process.execPath, [cliProgram(), ...words, '-c', member.configFile])
      running.child.stdin?.end(input)
      const { stdout } = await running
      output?.end(stdout)
      return stdout
    },
  }
}

test('a standby takes over, and the old site fences itself and returns with its own messages in a file', async () => {
  const group = await Group.start({ count: 1 })
  onTestFinished(() => group.close())
  const [east, west] = [await group.leader(), await group.joining(2)]
  group.members.push(west)
  const cli = (member: Member, line: string): Promise<string> =>
    runCli([...line.split(' '), '-e', member.endpoint])
  await cli(east, 'produce orders shared --create')
  await cli(east, 'member update 1 --site east')
  await cli(
    east,
    `member add --standby --site west --id 2 --peer ${west.peerAddress} --client ${west.endpoint}`,
  )
  const caughtUp = (): Promise<void> =>
    eventually(async () => {
      const [one, other] = (await group.states()).values()
      expect([one?.clusterId, one?.appliedIndex ?? -1]).toEqual([other?.clusterId, other?.appliedIndex])
    }, Group.waitMsMax)
  await caughtUp()
  const cluster: SiteMembers = {
    members: [siteMember(east, 'east'), siteMember(west, 'west')],
    leaderSites: async () =>
      new Map(
        [...(await group.states())]
          .filter(([, { role }]) => role === 'leader')
          .map(([one]) => ['g', one === east ? 'east' : 'west']),
      ),
    async answers() {
      const states = await group.states()
      return [east, west].map((one) => ({
        group: 'g',
        site: one === east ? 'east' : 'west',
        clusterId: states.get(one)?.clusterId,
      }))
    },
    report: () => {},
    clock: new RealClock(),
  }
  await expect(failOver(cluster, { to: 'west', acceptDataLoss: true })).rejects.toThrow('site switch')
  await west.signal('SIGTERM')
  const survey = join(group.folder, 'survey.json')
  writeFileSync(survey, await runCli(['site', 'step', 'survey', '-c', west.configFile]))
  await expect(runCli(['site', 'step', 'plan', survey])).rejects.toThrow('still has a leader, member 1')
  await cli(east, 'produce orders lost')
  // A clean stop writes the lost message into the tables, which the return must then delete.
  await east.signal('SIGTERM')

  expect(await failOver(cluster, { to: 'west' })).toMatchObject({
    done: false,
    groups: [{ lastEntryTimeMs: expect.any(Number) }],
  })
  await failOver(cluster, { to: 'west', acceptDataLoss: true })
  expect(await group.leader()).toBe(west)
  east.start()
  await eventually(
    async () => expect((await group.states()).get(east)?.role).toBe('refused'),
    Group.waitMsMax,
  )

  const [result] = await returnSite(cluster, { output: join(group.folder, 'lost') })
  expect(result).toMatchObject({ returned: ['east'], files: [{ messages: 1 }], absent: [] })
  const [cut, ...others] = JSON.parse(
    await runCli(['data', 'list', '-c', east.configFile, '--json']),
  ).setAside
  expect([others, await listCopies(west.dataFolder)]).toEqual([[], []])
  const again = await cli(west, `data export ${cut.path} --output ${join(group.folder, 'cut.jsonl')} --json`)
  expect(JSON.parse(again)).toMatchObject({
    topics: [{ topic: 'orders', missing: 1, present: 0 }],
    warnings: [],
  })
  await cli(west, `produce --resend ${result?.files[0]?.path}`)
  await caughtUp()
  expect(east.log()).not.toContain('record damaged')
  await cli(west, 'site switch --to east')
  const consumed = await cli(east, 'consume orders --group readers --number 2')
  expect(consumed.match(/shared|lost/g)?.toSorted()).toEqual(['lost', 'shared'])
})
