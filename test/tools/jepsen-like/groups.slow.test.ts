import { describe, expect, test } from 'vitest'
import { checkFailover, checkLanesContinue } from '../../../jepsen-like/checkers/failover.ts'
import { GROUP_FAULTS } from '../../../jepsen-like/groups/faults.ts'
import { scheduleOf } from '../../../jepsen-like/groups/schedule.ts'
import { History, type HistoryEvent } from '../../../jepsen-like/history.ts'
import { commandLineOfGroups, commandOf } from '../../../jepsen-like/options.ts'
import { Prng } from '../../../src/base/prng.ts'

const machine = { wasStalled: false, isShared: false }
const rules = { detectionMs: 2_000, failedShareMax: 0.05, machine }

/** A group is down for ten seconds, with a send and a receive every 100 ms. */
function outage(fails: (ms: number) => boolean, isReceived = true): readonly HistoryEvent[] {
  let ms = 0
  const history = new History(() => ms)
  history.nemesis('kill-group', 'begin', 'broker-b')
  for (; ms < 10_000; ms += 100) {
    const key = `m${ms}`
    const send = history.invoke(0, { f: 'send', key })
    if (fails(ms)) history.fail(0, send, 'NO_LEADER')
    else history.ok(0, send)
    history.ok(1, history.invoke(1, { f: 'receive' }), { seen: isReceived ? [{ key, attempt: 1 }] : [] })
  }
  history.nemesis('kill-group', 'end', 'broker-b')
  return history.events
}

describe('the failover checker', () => {
  test('accepts sends that fail until the fault is detected', () => {
    expect(
      checkFailover(
        outage((ms) => ms < 2_000),
        rules,
      ).verdict,
    ).toBe(true)
  })

  test('reports a cluster that keeps sending a share to the dead group', () => {
    expect(
      checkFailover(
        outage((ms) => ms % 200 === 0),
        rules,
      ),
    ).toMatchObject({
      verdict: false,
      details: [expect.stringContaining('kill-group (broker-b): 40 of 80 sends failed')],
    })
  })

  test('reports consumers that receive nothing from the other groups', () => {
    expect(
      checkFailover(
        outage(() => false, false),
        rules,
      ).verdict,
    ).toBe(false)
  })

  test('reports a FIFO lane that ended early', () => {
    expect(
      checkLanesContinue(
        outage(() => false),
        machine,
      ).verdict,
    ).toBe(true)
    expect(
      checkLanesContinue(
        outage((ms) => ms === 500),
        machine,
      ).verdict,
    ).toBe(false)
  })
})

test('further outages come between adding a group and draining it', () => {
  let left = 2
  const names = [...scheduleOf(GROUP_FAULTS, new Prng(1), () => left-- > 0)].map(({ name }) => name)
  const any = expect.stringMatching(/^(kill|partition|restore)-/)
  expect(names).toEqual([
    'kill-group',
    'partition-groups',
    'partition-name-server',
    'restore-group',
    'restore-all',
    'add-group',
    any,
    any,
    'drain-group',
  ])
})

test('the printed command line repeats a run on several groups', () => {
  const command = commandOf(['groups', '--members', '1', '--once'])
  if (typeof command === 'string' || command.type !== 'groups')
    throw new Error('the command was not accepted')
  expect(commandOf(commandLineOfGroups(command.options).split(' ').slice(4))).toEqual(command)
})

test.each([
  ['groups --members 2', '--members is 1 or 3'],
  ['groups --nemesis drain-group', 'needs add-group'],
  ['groups --nemesis kill-leader', "there is no fault 'kill-leader'"],
  ['groups --nemesis kill-group+add-group', 'cannot be combined'],
  ['groups --workload ledger', '--workload is not for'],
  ['--members 1', '--members is for'],
])('%s is refused', (line, reason) => {
  expect(commandOf(line.split(' '))).toContain(reason)
})
