import { expect, test } from 'vitest'
import { Group } from '../../../harness/group.ts'
import { freePort } from '../../../harness/ports.ts'

/** The value of a series without further labels. */
function value(page: string, name: string): number {
  const found = page.split('\n').find((line) => line.startsWith(`${name}{`))
  return Number(found?.split(' ').at(-1))
}

test('a member tells Prometheus what its log does', async () => {
  const port = await freePort()
  const group = await Group.start({ count: 1, config: { listen: { metrics: `127.0.0.1:${port}` } } })
  try {
    const page = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
    const before = await page()
    await group.member(1).admin.createTopic('orders')
    const after = await page()
    const PREFIX = 'rocketmq_dledger_'
    expect(value(after, `${PREFIX}role`)).toBe(3)
    expect(value(after, `${PREFIX}applied_index`)).toBeGreaterThan(value(before, `${PREFIX}applied_index`))
    for (const timed of ['append', 'quorum_ack', 'apply', 'fsync']) {
      const count = `${PREFIX}${timed}_latency_milliseconds_count`
      expect(value(after, count), timed).toBeGreaterThan(value(before, count))
    }
    for (const name of ['in_doubt', 'damaged_records_total', 'repaired_records_total', 'open_records']) {
      expect(value(after, `${PREFIX}${name}`), name).toBe(0)
    }
    expect(value(after, `${PREFIX}dedupe_window_milliseconds`)).toBe(120_000)
    for (const job of ['retention', 'timers', 'scrub', 'ledger_sweeper', 'message_index']) {
      expect(after).toMatch(new RegExp(`job_failing\\{[^}]*job_name="${job}"[^}]*\\} 0`))
    }
    expect(after).toContain('peer_id="1"')
    for (const name of ['waiting_commands', 'waiting_bytes', 'unanswered_bytes', 'uncommitted_bytes']) {
      expect(value(after, `${PREFIX}${name}`), name).toBe(0)
    }
    await group.member(1).admin.createGroup('billing')
    await expect
      .poll(page, { timeout: 60_000 })
      .toMatch(/consumer_lag_messages\{[^}]*consumer_group="billing"[^}]*\} 0/)
  } finally {
    await group.close()
  }
})
