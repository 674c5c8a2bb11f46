/** The failure table against models of how the published clients read a response. */
import { expect, test } from 'vitest'
import { BrokerError, type ErrorCode } from '../../../../src/base/errors.ts'
import { adminHandlers } from '../../../../src/frontends/classic/admin/admin-handlers.ts'
import type { AdminContext } from '../../../../src/frontends/classic/admin/context.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { RequestCode, requestName } from '../../../../src/frontends/classic/codes.ts'
import type { MemberRoutes } from '../../../../src/frontends/classic/names/member-routes.ts'
import { routeHandlers } from '../../../../src/frontends/classic/names/route-handlers.ts'
import { producerHandlers } from '../../../../src/frontends/classic/producer/handlers.ts'
import type { ProducerOptions } from '../../../../src/frontends/classic/producer/options.ts'
import { type Answer, answerOf, hasFailureRow } from '../../../../src/frontends/classic/server/status.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'
import { ConsumerHarness } from '../consumer/harness.ts'

const JAVA_4 = { language: 'JAVA', version: 409 }
const JAVA_5 = { language: 'JAVA', version: 413 }
const GO = { language: 'GO', version: 317 }
const CPP = { language: 'CPP', version: 63 }

const errorsOf = (...codes: ErrorCode[]): BrokerError[] => codes.map((code) => new BrokerError(code, 'why'))
const TRANSIENT = errorsOf(
  'NO_LEADER',
  'TIMEOUT',
  'BUSY',
  'CLOSED',
  'DISK_FULL',
  'WRONG_BROKER_GROUP',
  'LIMIT_REACHED',
  'NOT_IMPLEMENTED',
)
const UNKNOWN = [
  new BrokerError('WRONG_MESSAGE_TYPE', 'why', { outcome: 'unknown' }),
  ...errorsOf('INTERNAL'),
]
const UNDECIDED = [...TRANSIENT, ...UNKNOWN, ...errorsOf('FORBIDDEN', 'DATA_DAMAGED')]
const ALL = [...UNDECIDED, ...errorsOf('BAD_REQUEST', 'OFFSET_NOT_FOUND', 'GROUP_NOT_FOUND'), { code: 1 }]

function answers(code: number, client: object, outcomes: typeof ALL): Answer[] {
  return outcomes.map((outcome) => answerOf(commandOf({ code, ...client }), outcome))
}

function codesOf(all: readonly Answer[]): Set<number | 'silence'> {
  return new Set(all.map((answer) => (answer === 'silence' ? answer : answer.code)))
}

test('every request that a client can send has a row', async () => {
  const group = await ConsumerHarness.start()
  const parts = { broker: group.sim.broker, clock: group.sim.clock, links: { calls: testCalls() } }
  const handlers = [
    ...group.member(1).handlers,
    ...routeHandlers({} as MemberRoutes),
    ...producerHandlers(parts as unknown as ProducerOptions),
    ...adminHandlers({ ...parts, admin: {} } as unknown as AdminContext),
  ]
  const served = handlers.filter(
    (one) => one.at !== 'member' && (one.at !== 'leader' || one.permissions !== 'internal'),
  )
  expect(served.length).toBeGreaterThan(50)
  expect(served.filter(({ code }) => !hasFailureRow(code)).map(({ code }) => requestName(code))).toEqual([])
})

test.each([RequestCode.CONSUMER_SEND_MSG_BACK, RequestCode.GET_CONSUMER_LIST_BY_GROUP])(
  'Go, which takes any response to request %i for success, gets none after a failure',
  (code) => {
    expect(codesOf(answers(code, GO, ALL))).toEqual(new Set(['silence']))
    expect(answers(code, GO, [{ code: 0 }])).toEqual([{ code: 0 }])
    for (const client of [JAVA_4, JAVA_5, CPP]) {
      expect(codesOf(answers(code, client, ALL))).not.toContain('silence')
    }
  },
)

const isError = (answer: Answer): boolean => answer !== 'silence' && answer.code !== 0
const isNotFound = (answer: Answer): boolean => answer !== 'silence' && answer.code === 22

test.each([
  ['Java 4.9', JAVA_4, isError],
  ['an unknown library', { language: 'DOTNET' }, isError],
  ['Java 5', JAVA_5, isNotFound],
  ['Go', GO, isNotFound],
  [
    'C++',
    CPP,
    (answer: Answer) => answer === 'silence' || answer.code !== 0 || answer.fields?.['offset'] === -1,
  ],
])('%s concludes "no offset" only if there is none', (_, client, meansNoOffset) => {
  const failed = answers(RequestCode.QUERY_CONSUMER_OFFSET, client, UNDECIDED)
  expect(failed.filter(meansNoOffset)).toEqual([])
  expect(failed.filter((answer) => answer !== 'silence' && Number(answer.fields?.['offset']) >= 0)).toEqual(
    [],
  )
  expect(answers(RequestCode.QUERY_CONSUMER_OFFSET, client, [{ code: 22 }]).map(meansNoOffset)).toEqual([
    true,
  ])
})

test.each([JAVA_4, JAVA_5, GO, CPP])('a send of %o is always answered, and retried elsewhere', (client) => {
  const { SEND_MESSAGE_V2 } = RequestCode
  expect(codesOf(answers(SEND_MESSAGE_V2, client, TRANSIENT))).toEqual(new Set([14]))
  for (const answer of answers(SEND_MESSAGE_V2, client, UNKNOWN)) {
    expect(answer).toEqual({ code: 14, remark: 'outcome unknown: why' })
  }
  const final = errorsOf('WRONG_MESSAGE_TYPE', 'TOPIC_NOT_FOUND', 'GROUP_NOT_FOUND', 'FORBIDDEN')
  expect(answers(SEND_MESSAGE_V2, client, final)).toMatchObject([13, 17, 1, 16].map((code) => ({ code })))
})

test('no error of any other request reads as a result', () => {
  const special: number[] = [14, 36, 38]
  for (const code of Object.values(RequestCode).filter((one) => !special.includes(one))) {
    const all = [JAVA_4, JAVA_5, GO, CPP].flatMap((client) => answers(code, client, UNDECIDED))
    expect([...codesOf(all)].filter((one) => ![1, 3, 14, 16].includes(Number(one)))).toEqual([])
  }
})
