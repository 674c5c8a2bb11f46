/** The calls that a whole member serves. Released members depend on these addresses, so add rows but change none. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { loopbackPlace } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { PEER_FRAME_BYTES_MAX } from '../../../../src/base/limits.ts'
import { parseBrokerConfig } from '../../../../src/config/config-file.ts'
import type { OpenFrontEnd } from '../../../../src/core/front-end.ts'
import { AccessSetup } from '../../../../src/member/access.ts'
import { FRONT_ENDS, type RunningMember } from '../../../../src/member/member.ts'
import { MemberTls } from '../../../../src/member/own-certificate.ts'
import { startMember } from '../../../../src/member/start-member.ts'
import { OPERATIONS } from '../../../../src/messaging/operations.ts'
import { CALL_BATCH_BYTES_MAX } from '../../../../src/messaging/path/leader-path.ts'
import type { Call } from '../../../../src/routing/calls/call.ts'
import type { Calls } from '../../../../src/routing/calls/calls.ts'
import { TEXT } from '../../../../src/routing/calls/codecs.ts'
import { ENVELOPE_BYTES_MAX } from '../../../../src/routing/calls/sizes.ts'
import { RealClock } from '../../../../src/store/real-clock.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'

/** The ids by envelope, target and permission. */
const ADDRESSES = {
  'peer leader peer': '16 17 20 21',
  'peer leader administrative': '22 23 24',
  'peer member administrative': '25',
  'peer member peer': '3 4 5 8 12 18 26 27 28 29 30',
  'cluster member peer': '32 34',
  'link leader peer': '40 41 44 48 49 56 57 102 170 171',
  'link member peer': '103 119 160',
  'link leader administrative':
    '64 65 80 81 82 94 130 135 136 138 139 140 147 148 149 151 155 156 157 158 159 161',
  'link member administrative': '72 73 90 91 132 133 134 137 141 142 143 150',
  'method leader administrative': `readIndex createTopic updateTopic deleteTopic createGroup updateGroup deleteGroup
    leaveTopic startForward stopForward resetOffsets previewReset planRedrive redrive redriveSelected access/change transactions/list
    transactions/end members/list members/add members/update members/remove members/transfer
    members/promote members/switch subscriptions/create subscriptions/fence subscriptions/describe subscriptions/update
    storage/previewPurge storage/purge storage/plan storage/compact storage/memberLogs inspectGroup skipMessage
    storage/scanTopic storage/history storage/findOrigins storage/prepareReaders
    storage/resendRecalls releaseMessage endFilter`,
  'method member administrative': `clients/list clients/receivers clients/refusals clients/stack clients/liteTaken
    clients/reconnect`,
  'step leader administrative': `inventory readers backlog record replaceGroups setState forget progress place
    exportUsers importUsers deleteUsers exportConsumerGroups importConsumerGroups importSettings addTopic deleteTopic forwards
    startForward stopForward standbyProgress copySubscriptions endHold`,
}

const GREET: Call<string, string> = {
  name: 'greet',
  address: { envelope: 'link', id: 1_000 },
  bytesMax: { request: 'frame', reply: 'frame' },
  request: TEXT,
  reply: TEXT,
  target: 'leader',
  permission: 'peer',
  repeatable: true,
  timeoutMs: 10_000,
}

const folder = mkdtempSync(join(tmpdir(), 'dledger-calls-'))
let member: RunningMember
let calls: Calls

const greeter: OpenFrontEnd = (core) => {
  calls = core.calls
  calls.serve(GREET, (name) => `hello ${name}`)
  return {}
}

beforeAll(async () => {
  const { endpoint, peerAddress } = await loopbackPlace()
  const members = [{ id: 1, client: endpoint, peer: peerAddress }]
  const config = parseBrokerConfig(
    JSON.stringify({ group: 'a', id: 1, bootstrap: 'calls', data: folder, members }),
    'member.yaml',
  )
  const [clock, logger] = [new RealClock(), new QuietLogger()]
  const events = {
    roleChanged: () => undefined,
    setLogLevel: () => undefined,
    effectiveConfig: () => [],
    failed: (error: unknown) => expect.fail(String(error)),
  }
  const tls = await MemberTls.open(config, clock, logger)
  member = await startMember(config, clock, logger, events, tls, new AccessSetup(config, clock, logger), [
    ...FRONT_ENDS,
    greeter,
  ])
})

afterAll(async () => {
  await member.close()
  rmSync(folder, { recursive: true })
})

test('a member serves exactly the listed addresses, with their targets and permissions', () => {
  const served = calls.registry.served
    .filter((call) => call !== GREET)
    .map(({ address, target, permission }) => `${address.envelope} ${target} ${permission} ${address.id}`)
  const listed = Object.entries(ADDRESSES).flatMap(([kind, ids]) =>
    ids.split(/\s+/).map((id) => `${kind} ${id}`),
  )
  expect(served.sort()).toEqual(listed.sort())
})

test('the declared sizes of every served call and every operation fit a frame', () => {
  const declared = [
    ...calls.registry.served.map(({ name, bytesMax }) => ({ name, bytesMax, sharedBytes: 0 })),
    // The last call of a batch follows calls of up to `CALL_BATCH_BYTES_MAX`.
    ...OPERATIONS.map(({ name, wire }) => ({
      name,
      bytesMax: wire?.bytesMax,
      sharedBytes: CALL_BATCH_BYTES_MAX,
    })),
  ]
  const misfits = declared.filter(({ bytesMax, sharedBytes }) =>
    [bytesMax?.request, bytesMax?.reply].some(
      (size = Number.NaN) =>
        size !== 'frame' && !(size + sharedBytes + ENVELOPE_BYTES_MAX <= PEER_FRAME_BYTES_MAX),
    ),
  )
  expect(misfits).toEqual([])
})

test('a front end defines and serves a call of its own', async () => {
  await expect.poll(() => calls.toLeader(GREET, 'world'), WAIT).toBe('hello world')
})
