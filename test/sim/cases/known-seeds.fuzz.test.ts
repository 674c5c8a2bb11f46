/** Regression seeds that are too slow for `npm test`. Each names the events of the tally that its claim needs. */
import { test } from 'vitest'
import { runOne } from '../runner/campaign.ts'
import { expectReached } from '../shared/pinned-seed.ts'

test('a process that has ended writes nothing to its tables, and does not wait forever for that write', async () => {
  expectReached(await runOne('node', 212), 'reached: ended process calls kv.batch')
})

test('a process that has ended deletes no segments of the next one', async () => {
  expectReached(await runOne('node', 826), 'reached: ended process calls disk.remove')
})

test('the lag of an MQTT share includes the messages that arrive during its diagnosis', async () => {
  expectReached(
    await runOne('diagnosis', 62),
    'reached: running share consumer judged',
    'reached: cause slow judged',
  )
})
