/** The backup before an upgrade, which this build's CLI takes from a released member. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Group } from '../../harness/group.ts'
import { programOf } from '../../harness/processes.ts'
import { FIRST_RELEASE } from '../../harness/releases.ts'
import { eventually } from '../../harness/wait.ts'
import { releaseBuild } from '../../jepsen-like/builds/build.ts'
import { MessagingClient } from '../../src/client/messaging.ts'
import { cli } from '../integration/programs.ts'

test('a backup of a running member of the first release says so when it lacks the log tail', async () => {
  const released = programOf(releaseBuild(FIRST_RELEASE.commit))
  const old = await Group.start({ program: released })
  try {
    const leader = await old.healthy()
    const file = join(old.folder, 'old.dls')
    await cli('topic', 'create', 't', '-e', leader.endpoint)
    expect((await cli('snapshot', 'save', file, '-e', leader.endpoint)).text).toMatch(/holds everything/)
    // An entry that cannot commit stands for the tail that a restarted member has not applied yet.
    const client = new MessagingClient([leader.endpoint], undefined, 1_000)
    await eventually(() => client.send('t', [{ body: Buffer.from('committed') }]))
    for (const member of old.others(leader)) await member.signal('SIGKILL')
    await expect(client.send('t', [{ body: Buffer.from('tail') }])).rejects.toThrow()
    await client.close()
    const { text } = await cli('snapshot', 'save', file, '-e', leader.endpoint)
    expect(text).toMatch(/omits its log tail/)
    expect(text).not.toMatch(/holds everything/)
  } finally {
    await old.close()
  }
})
