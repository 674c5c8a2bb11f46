/** Regression seeds that are too slow for `npm test`. */
import { expect, test } from 'vitest'
import { runLong, runOne } from '../runner/campaign.ts'

test('a member whose damaged record is gone everywhere starts again, though nobody leads without it', async () => {
  expect((await runOne('node', 157)).failure).toBeNull()
})

test('a leader needs not what a later one committed before its last vote came', async () => {
  expect((await runOne('node', 557)).failure).toBeNull()
})

test('a member that finds such a record while it runs takes their state at its next start', async () => {
  expect((await runOne('node', 82)).failure).toBeNull()
})

test('a process that has ended writes nothing to its tables any more', async () => {
  expect((await runOne('node', 212)).failure).toBeNull()
})

test('a process that has ended deletes no segments of the next one', async () => {
  expect((await runOne('node', 826)).failure).toBeNull()
})

test('a process that has ended does not wait forever for a write to its tables', async () => {
  expect((await runOne('node', 130)).failure).toBeNull()
})

test('a member whose damaged record the others have removed takes their state at its start', async () => {
  expect((await runOne('node', 804)).failure).toBeNull()
})

test('a rotten last record that nobody else has, and that was never committed, keeps nobody from leading', async () => {
  expect((await runLong('node', 1)).failure).toBeNull()
})

test('a member gets its state though a record of it is damaged at the leader', async () => {
  expect((await runLong('node', 471)).failure).toBeNull()
})

test('a leader whose own record rots before it is committed gets it from a follower and goes on', async () => {
  expect((await runLong('node', 742)).failure).toBeNull()
})

test('a member goes on when its floor passes damaged records that it is reading for a peer', async () => {
  expect((await runLong('node', 1903)).failure).toBeNull()
})

test('a retry that was moved for another protocol is no longer kept when the group changes back', async () => {
  expect((await runOne('service', 2034)).failure).toBeNull()
})

test('a deletion or a reset in progress postpones the transfer of retries, and fails no job', async () => {
  expect((await runOne('directed', 299)).failure).toBeNull()
})

test('a consumer that a pause has refused is not called absent just after the pause', async () => {
  expect((await runOne('diagnosis', 49)).failure).toBeNull()
})

test('a broker group that has just returned does not copy back a consumer group during its deletion', async () => {
  expect((await runOne('keeping', 4859)).failure).toBeNull()
})

test('the lag of an MQTT share includes the messages that arrive during its diagnosis', async () => {
  expect((await runOne('diagnosis', 62)).failure).toBeNull()
})
