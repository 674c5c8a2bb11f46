import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { BytesError } from '../../src/base/bytes.ts'
import { InvariantError } from '../../src/base/assert.ts'
import { BrokerError, type ErrorCode } from '../../src/base/errors.ts'
import { Refusal } from '../../src/messaging/refusal.ts'
import { commonStatus, OK, statusOf } from '../../src/messaging/status.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'

describe('a client is told', () => {
  test.each<readonly [code: ErrorCode, told: number]>([
    ['BUSY', Code.TOO_MANY_REQUESTS],
    ['NO_LEADER', Code.INTERNAL_SERVER_ERROR],
    ['TOPIC_NOT_FOUND', Code.TOPIC_NOT_FOUND],
    ['GROUP_NOT_FOUND', Code.CONSUMER_GROUP_NOT_FOUND],
    ['INVALID_RECEIPT_HANDLE', Code.INVALID_RECEIPT_HANDLE],
    ['DISK_FULL', Code.INTERNAL_SERVER_ERROR],
    ['BAD_REQUEST', Code.BAD_REQUEST],
    ['FORBIDDEN', Code.FORBIDDEN],
  ])('%s as %i', (code, told) => {
    expect(statusOf(new BrokerError(code, 'why'))).toEqual({ code: told, message: 'why' })
  })

  test('an unknown outcome as PROXY_TIMEOUT, whatever the code', () => {
    for (const code of ['TIMEOUT', 'NOT_LEADER', 'CLOSED', 'STORAGE_FAILED'] as const) {
      const status = statusOf(new BrokerError(code, 'late', { outcome: 'unknown' }))
      expect(status).toEqual({ code: Code.PROXY_TIMEOUT, message: 'outcome unknown: late' })
    }
  })

  test('a refusal and unreadable bytes', () => {
    expect(statusOf(new Refusal(Code.ILLEGAL_TOPIC, 'no'))).toEqual({
      code: Code.ILLEGAL_TOPIC,
      message: 'no',
    })
    expect(statusOf(new BytesError('short')).code).toBe(Code.BAD_REQUEST)
  })

  test('of a defect only that the outcome is unknown', () => {
    expect(statusOf(new InvariantError('a rule'))).toEqual({
      code: Code.PROXY_TIMEOUT,
      message: "outcome unknown: the request failed with an internal error; see the server's log",
    })
  })
})

test('entries that differ give MULTIPLE_RESULTS, and no entries an error', () => {
  const bad = { code: Code.INVALID_RECEIPT_HANDLE, message: 'old' }
  expect(commonStatus([OK, OK])).toEqual(OK)
  expect(commonStatus([bad, bad])).toEqual(bad)
  expect(commonStatus([OK, bad]).code).toBe(Code.MULTIPLE_RESULTS)
  expect(commonStatus([]).code).toBe(Code.INTERNAL_SERVER_ERROR)
})

test('no answer says that a message is stored but not safe: no code of the facade names one of these statuses', () => {
  const folder = new URL('../../src/', import.meta.url)
  const never = /MASTER_PERSISTENCE_TIMEOUT|SLAVE_PERSISTENCE_TIMEOUT|HA_NOT_AVAILABLE/
  const named = readdirSync(folder, { encoding: 'utf8', recursive: true })
    .filter((file) => /^(frontends\/grpc|messaging)\/.*\.ts$/.test(file))
    .filter((file) => never.test(readFileSync(new URL(file, folder), 'utf8')))
  expect(named).toEqual([])
})
