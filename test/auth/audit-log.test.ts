/** The rate limits of the audit log. */
import { expect, test } from 'vitest'
import {
  AUDIT_CHANGES_MAX,
  AUDIT_REFUSALS_MAX,
  AUDIT_REFUSALS_PER_HOST_MAX,
  AUDIT_WINDOW_MS,
} from '../../src/auth/audit-log.ts'
import { AccessRefusal } from '../../src/auth/refusal.ts'
import { World } from './support/world.ts'

const REFUSAL = new AccessRefusal('unauthenticated', 'no')
const CHANGE = { user: 'root', address: '::1', method: '/Change', resource: 'Topic:a', result: 'ok' }

test('a flood of refusals is counted and summarised, and hides no change', () => {
  const { control, records, clock } = new World()
  for (let n = 0; n < 1_000; n++) control.audit.refused({ address: `host-${n}`, method: '/M' }, REFUSAL, true)
  control.audit.changed(CHANGE)
  clock.advance(AUDIT_WINDOW_MS)
  expect(records.slice(AUDIT_REFUSALS_MAX)).toMatchObject([CHANGE, { dropped: 1_000 - AUDIT_REFUSALS_MAX }])
  expect(control.audit.refusals.unauthenticated.value).toBe(1_000)
  control.audit.refused({ address: 'later', method: '/M' }, REFUSAL, true)
  expect(records.at(-1)).toMatchObject({ address: 'later', phrase: 'access refused' })
})

test('one host does not use up the records of the others', () => {
  const { control, records } = new World()
  for (let n = 0; n < 1_000; n++) control.audit.refused({ address: 'noisy', method: '/M' }, REFUSAL, true)
  control.audit.refused({ address: 'quiet', method: '/M' }, REFUSAL, true)
  expect(records.slice(AUDIT_REFUSALS_PER_HOST_MAX)).toMatchObject([{ address: 'quiet' }])
})

test('anonymous changes do not hide those of users', () => {
  const { control, records } = new World()
  for (let n = 0; n <= AUDIT_CHANGES_MAX; n++) control.audit.changed({ ...CHANGE, user: undefined })
  control.audit.changed(CHANGE)
  expect(records.slice(AUDIT_CHANGES_MAX)).toMatchObject([CHANGE])
})
