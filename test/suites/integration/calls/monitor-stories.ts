/** What `dledger.v1.Monitor` and `dledger.v1.Quotas` report about the death of a leader. */
import { expect, vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import type { Answer } from './caller.ts'
import type { Story } from './story.ts'

const MONITOR = 'dledger.v1.Monitor'

const failover: Story = {
  claim: 'a survivor reports the dead leader, the election of its successor, and the history that it has',
  covers: ['GetStatus', 'GetHistory', 'ListEvents'].map((name) => `${MONITOR}/${name}`),
  act: async (calls, { leader }) => {
    await calls.ask(`${MONITOR}/GetHistory`, {})
    return async (after) => {
      const group = async (): Promise<Answer> => (await after.ask(`${MONITOR}/GetStatus`, {})).groups[0]
      await expect.poll(group, WAIT).toMatchObject({ verdict: 'degraded' })
      const { members, leaderId, term } = await group()
      expect(members.filter(({ error }: Answer) => error !== '')).toMatchObject([{ id: leader.id }])
      const events = async (): Promise<Answer[]> => (await after.ask(`${MONITOR}/ListEvents`, {})).events
      const fields = expect.objectContaining({ leader: String(leaderId), term: String(term) })
      await expect.poll(events, WAIT).toContainEqual(expect.objectContaining({ fields }))
      const history = (): Promise<Answer> => after.ask(`${MONITOR}/GetHistory`, {})
      await expect.poll(async () => (await history()).total.length, WAIT).toBeGreaterThan(0)
      expect((await history()).missing).toMatchObject([{ id: leader.id }])
    }
  },
}

const quotas: Story = {
  claim: 'a survivor lists a quota, and warns that the use of the dead leader is missing',
  covers: ['dledger.v1.Quotas/List'],
  act: async (calls, { leader }) => {
    const quota = { scope: 'namespace', name: 'limited', key: 'quota.connections' }
    // A new group takes a moment to reach the format level of quotas.
    await vi.waitFor(
      () => calls.ask('dledger.v1.Settings/Change', { changes: [{ ...quota, value: 5 }] }),
      WAIT,
    )
    return async (after) => {
      await expect
        .poll(() => after.ask('dledger.v1.Quotas/List', {}), WAIT)
        .toMatchObject({
          quotas: [{ ...quota, limit: 5 }],
          warnings: [expect.stringContaining(`member ${leader.id} `)],
        })
      const { settings } = await after.ask('dledger.v1.Settings/List', { scope: 'namespace' })
      expect(settings).toContainEqual(expect.objectContaining({ ...quota, value: 5 }))
    }
  },
}

/** They come before the stories that change the members. */
export const MONITOR_STORIES: readonly Story[] = [failover, quotas]
