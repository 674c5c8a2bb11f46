/** The outcome of `produce --resend`, whose calls go to a simulated broker. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runResend } from '../../../src/cli/topic-restore/run-resend.ts'
import { FailoverClient } from '../../../src/client/tools/failover-client.ts'
import { Site } from '../../ops/resend/site.ts'
import { copyOf } from '../../support/simulated/sim-resend.ts'

test('a resend fails only if a reader has missed a shared delayed message, until the operator confirms', async () => {
  const old = await Site.start()
  await old.send('delayed', 'a')
  const [early, late] = [await old.branch(), await old.branch()]
  await old.addGroup('newer', 'delayed')
  await late.fire()
  const directory = mkdtempSync(join(tmpdir(), 'run-resend-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const path = join(directory, 'lost.jsonl')
  writeFileSync(path, (await early.cluster.export(copyOf(old.sim))).lines.join(''))

  using write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  using call = vi.spyOn(FailoverClient.prototype, 'call')
  const resendTo = ({ cluster }: Site, options = {}): Promise<void> => {
    call.mockImplementation(async (name, request) =>
      name === 'List'
        ? { groups: [{ group: { name: 'a' }, error: '' }] }
        : cluster.call('Storage', name, request),
    )
    return runResend(path, undefined, { addresses: ['unused.invalid:1'], ...options })
  }
  await expect(resendTo(early)).resolves.toBeUndefined()
  await expect(resendTo(late)).rejects.toThrow('group reset')
  expect(write.mock.lastCall[0]).toContain('Absent: consumer group newer of topic delayed, owed 1 message')
  await expect(resendTo(late, { skipAbsentReaders: true })).resolves.toBeUndefined()
})
