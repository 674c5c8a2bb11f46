import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { PolicyEntry, User } from '../../../../src/base/access/access.ts'
import {
  POLICY_ENTRIES_MAX,
  POLICY_ENTRIES_PER_USER_MAX,
  SECRET_GRACE_MS_MAX,
  USERS_MAX,
} from '../../../../src/base/access/access-limits.ts'
import { parseSelector, selectorText } from '../../../../src/base/access/access-text.ts'
import type { Millis } from '../../../../src/base/brand.ts'
import type {
  AccessCommand,
  CreateUser,
  UpdateUser,
} from '../../../../src/broker/machine/access/access-commands.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { encodeCommand, encodeEntry, freesSpace } from '../../../../src/broker/machine/index.ts'
import { TABLE_USER } from '../../../../src/broker/machine/rows/tables.ts'
import { requestKey } from '../../../support/simulated/sim-broker.ts'
import { Harness, loadAny } from '../support/harness.ts'

const DONE = { type: 'done' }
const FIRST_USERS = [create('root', { userType: 'Super' }), create('ann')]

function create(name: string, more: Partial<CreateUser> = {}): CreateUser {
  const defaults = { userType: 'Normal', isEnabled: true, secret: 'secret-0', isBootstrap: false } as const
  return { type: 'createUser', request: requestKey(), name, ...defaults, ...more }
}

function update(name: string, more: Partial<UpdateUser>): UpdateUser {
  const defaults = { userType: null, isEnabled: null, secretChange: { type: 'keep' } } as const
  return { type: 'updateUser', request: requestKey(), name, ...defaults, ...more }
}

function rotate(name: string, secret: string, graceMs: number | null): UpdateUser {
  return update(name, { secretChange: { type: 'rotate', secret, graceMs } })
}

function remove(name: string): AccessCommand {
  return { type: 'deleteUser', request: requestKey(), name }
}

function entry(resource: string, more: Partial<PolicyEntry> = {}): PolicyEntry {
  return { resource: parseSelector(resource), actions: ['Pub'], sourceIps: [], decision: 'Allow', ...more }
}

function set(name: string, ...entries: PolicyEntry[]): AccessCommand {
  return { type: 'setPolicy', request: requestKey(), name, entries }
}

function unset(
  name: string,
  decision: PolicyEntry['decision'] | null,
  ...resources: string[]
): AccessCommand {
  return {
    type: 'deletePolicy',
    request: requestKey(),
    name,
    decision,
    resources: resources.map(parseSelector),
  }
}

/** A machine with the super user `root` and the normal user `ann`. */
function started(): Harness {
  const harness = new Harness()
  harness.apply([{ type: 'activate', level: 6 }, ...FIRST_USERS])
  return harness
}

function ann({ machine }: Harness): User {
  return machine.users.user('ann') ?? expect.fail('the user exists')
}

function expectRejected(harness: Harness, command: Command, code: string): void {
  const [users, version] = [harness.machine.users.list(), harness.machine.users.version]
  const reply = harness.one(command)
  expect(reply).toMatchObject({ type: 'refused', code })
  expect(JSON.stringify(reply)).not.toMatch(/secret-\d/)
  expect([harness.machine.users.list(), harness.machine.users.version]).toEqual([users, version])
}

describe('users', () => {
  test('the first user must be an enabled super user', () => {
    const harness = new Harness()
    expectRejected(harness, create('ann'), 'ILLEGAL_OPERATION')
    expectRejected(harness, create('ann', { userType: 'Super', isEnabled: false }), 'ILLEGAL_OPERATION')
    expect(harness.machine.users.hasEverHadUsers).toBe(false)
  })

  test('a bootstrap user is ignored once any user exists', () => {
    const harness = started()
    expect(harness.one(create('late', { userType: 'Super', isBootstrap: true }))).toEqual(DONE)
    expect(harness.machine.users.user('late')).toBeUndefined()
  })

  test('creating an existing user succeeds only with the same settings and secret', () => {
    const harness = started()
    expect(harness.one(create('ann'))).toEqual(DONE)
    for (const more of [{ secret: 'secret-1' }, { userType: 'Super' }, { isEnabled: false }] as const) {
      expectRejected(harness, create('ann', more), 'USER_EXISTS')
    }
  })

  test('the last enabled super user cannot be deleted, disabled or demoted', () => {
    const harness = started()
    harness.one(create('spare', { userType: 'Super', isEnabled: false }))
    for (const command of [
      remove('root'),
      update('root', { isEnabled: false }),
      update('root', { userType: 'Normal' }),
    ]) {
      expectRejected(harness, command, 'ILLEGAL_OPERATION')
    }
    harness.one(update('spare', { isEnabled: true }))
    expect(harness.apply([remove('root'), remove('spare')])).toMatchObject([
      DONE,
      { code: 'ILLEGAL_OPERATION' },
    ])
  })

  test('a user that is deleted and created again between two writes has no old entries', () => {
    const harness = started()
    harness.one(set('ann', entry('Topic:a')))
    harness.drain()
    harness.apply([remove('ann'), create('ann', { secret: 'secret-1' })])
    harness.restart()
    expect(ann(harness)).toMatchObject({ secret: 'secret-1', entries: [] })
  })

  test('a repeated request does not undo a later change, even after a restart', () => {
    const harness = started()
    const [grant, creation, deletion] = [set('ann', entry('Topic:a')), create('bob'), remove('bob')]
    harness.apply([grant, unset('ann', null, 'Topic:a'), creation, deletion])
    harness.restart()
    expect(harness.apply([deletion, grant, creation])).toEqual([DONE, DONE, DONE])
    expect([ann(harness).entries, harness.machine.users.user('bob')]).toEqual([[], undefined])
  })

  test('invalid names, secrets, grace periods and entries are rejected', () => {
    const harness = started()
    const commands = [
      ...['', 'a b', 'a/b', 'é', 'a'.repeat(65)].map((name) => create(name)),
      ...['', 'secret-1\n', 'a\ud800', 's'.repeat(257)].map((secret) => create('bob', { secret })),
      rotate('ann', 'secret-1', SECRET_GRACE_MS_MAX + 1),
      set('ann'),
      set('ann', entry('Topic:a', { actions: [] })),
      set('ann', entry('Topic:a'), entry('Topic:a', { actions: ['Sub'] })),
      set('ann', entry('Topic:a', { sourceIps: ['host'] })),
      set('ann', entry('Topic:a', { sourceIps: Array.from({ length: 33 }, (_, n) => `10.0.0.${n}`) })),
      set('ann', entry('*', { resource: { type: 'Any', pattern: 'Literal', name: 'a' } })),
    ]
    for (const command of commands) expectRejected(harness, command, 'BAD_REQUEST')
  })

  test('users and entries have limits', () => {
    const harness = started()
    harness.apply(Array.from({ length: USERS_MAX - 2 }, (_, n) => create(`u${n}`)))
    expect(harness.one(create('more'))).toMatchObject({ code: 'LIMIT_REACHED' })
    const full = Array.from({ length: POLICY_ENTRIES_PER_USER_MAX }, (_, n) => entry(`Topic:t${n}`))
    harness.one(set('u0', ...full))
    expect(harness.one(set('u0', entry('Topic:more')))).toMatchObject({ code: 'LIMIT_REACHED' })
    for (let n = 1; n < POLICY_ENTRIES_MAX / full.length; n++)
      expect(harness.one(set(`u${n}`, ...full))).toEqual(DONE)
    expect(harness.one(set('ann', entry('Topic:more')))).toMatchObject({ code: 'LIMIT_REACHED' })
    expect(harness.one(set('u0', entry('Topic:t0', { actions: ['Sub'] })))).toEqual(DONE)
  })

  test('a changed byte in a user row is reported without quoting the row', () => {
    const harness = started()
    harness.drain()
    const rows = [...harness.table.values()]
    const row = rows.find(({ key }) => key[1] === TABLE_USER) ?? expect.fail('a user has a row')
    for (let at = 1; at < (row.value?.byteLength ?? 0); at++) {
      const value = Uint8Array.from(row.value ?? [], (byte, index) => (index === at ? byte ^ 0x40 : byte))
      const { problems } = loadAny(rows.map((one) => (one === row ? { key: row.key, value } : one)))
      expect(problems).not.toEqual([])
      expect(problems.join()).not.toContain('secret-')
    }
  })

  test('changes are accepted while the disks take only what frees space', () => {
    const commands = [create('a'), rotate('a', 's', 0), remove('a'), set('a'), unset('a', null)]
    expect(commands.filter((command) => !freesSpace(encodeCommand(command)))).toEqual([])
  })
})

describe('rotation', () => {
  test('the previous secret stays until it is retired', () => {
    const harness = started()
    harness.one(rotate('ann', 'secret-1', null))
    harness.one(update('ann', { secretChange: { type: 'expire' } }), SECRET_GRACE_MS_MAX)
    expect(ann(harness)).toMatchObject({ secret: 'secret-1', previousSecret: { secret: 'secret-0' } })
    harness.one(update('ann', { secretChange: { type: 'retire' } }))
    expect(ann(harness)).toMatchObject({ secret: 'secret-1', previousSecret: undefined })
  })

  test('the previous secret expires exactly when its grace period ends', () => {
    const harness = started()
    harness.one(rotate('ann', 'secret-1', 1_000))
    harness.one(update('ann', { secretChange: { type: 'expire' } }), 999)
    expect(ann(harness).previousSecret).toEqual({ secret: 'secret-0', expiresAtMs: harness.nowMs + 1 })
    harness.one(update('ann', { secretChange: { type: 'expire' } }), 1)
    expect(ann(harness).previousSecret).toBeUndefined()
  })

  test('a second rotation displaces a valid previous secret only with a grace period of 0', () => {
    const harness = started()
    harness.one(rotate('ann', 'secret-1', null))
    expectRejected(harness, rotate('ann', 'secret-2', 1_000), 'ILLEGAL_OPERATION')
    harness.one(rotate('ann', 'secret-2', 0))
    expect(ann(harness)).toMatchObject({ secret: 'secret-2', previousSecret: undefined })
  })

  test('a rotation can be reversed, and a repeat can only shorten its grace period', () => {
    const harness = started()
    harness.apply([rotate('ann', 'secret-1', null), rotate('ann', 'secret-0', 5_000)])
    harness.apply([rotate('ann', 'secret-0', 2_000), rotate('ann', 'secret-0', null)])
    const previousSecret = { secret: 'secret-1', expiresAtMs: harness.nowMs + 2_000 }
    expect(ann(harness)).toMatchObject({ secret: 'secret-0', previousSecret })
  })
})

describe('policies', () => {
  test('an entry replaces the one with its resource and decision, and leaves a deny in place', () => {
    const harness = started()
    const [deny, allow] = [entry('Topic:a', { decision: 'Deny' }), entry('Topic:a', { actions: ['Sub'] })]
    harness.apply([set('ann', entry('Topic:a'), deny, entry('Topic:a*')), set('ann', allow)])
    expect(ann(harness).entries).toEqual([allow, deny, entry('Topic:a*')])
  })

  test('a deletion that names a missing entry deletes nothing', () => {
    const harness = started()
    harness.one(set('ann', entry('Topic:a')))
    expectRejected(harness, unset('ann', null, 'Topic:a', 'Topic:a*'), 'ILLEGAL_OPERATION')
    expectRejected(harness, unset('ann', 'Deny', 'Topic:a'), 'ILLEGAL_OPERATION')
    expectRejected(harness, unset('bob', null, 'Topic:a'), 'USER_NOT_FOUND')
  })
})

describe('any history', () => {
  const names = fc.constantFrom('root', 'ann', 'bob')
  const types = fc.constantFrom('Super', 'Normal')
  const decisions = fc.constantFrom('Allow', 'Deny')
  const resources = fc.constantFrom('*', 'Topic:a', 'Topic:a*', 'Group:a')
  const secrets = fc.constantFrom('secret-0', 'secret-1', 'secret-2')
  const commands = fc.oneof(
    fc
      .tuple(names, types, fc.boolean())
      .map(([name, userType, isEnabled]) => create(name, { userType, isEnabled })),
    fc
      .tuple(names, fc.option(types), fc.option(fc.boolean()))
      .map(([name, userType, isEnabled]) => update(name, { userType, isEnabled })),
    fc.tuple(names, secrets, fc.constantFrom(null, 0, 15)).map((args) => rotate(...args)),
    fc
      .tuple(names, fc.constantFrom('retire', 'expire'))
      .map(([name, type]) => update(name, { secretChange: { type } })),
    names.map(remove),
    fc
      .tuple(names, resources, decisions)
      .map(([name, resource, decision]) => set(name, entry(resource, { decision, sourceIps: ['::1'] }))),
    fc.tuple(names, fc.option(decisions), resources).map((args) => unset(...args)),
  )

  test('gives the state of a plain model, and the same digest with or without writes and restarts', async () => {
    const steps = fc.array(fc.tuple(commands, fc.constantFrom('none', 'none', 'drain', 'restart')), {
      minLength: 10,
      maxLength: 40,
    })
    await fc.assert(
      fc.property(steps, (history) => {
        const [steady, restarted] = [started(), started()]
        const model = new Map([
          ['root', new Set<string>()],
          ['ann', new Set<string>()],
        ])
        for (const [command, after] of history) {
          const reply = steady.one(command, 10)
          expect(restarted.one(command, 10)).toEqual(reply)
          if (reply.type === 'done') applyToModel(model, command)
          if (after !== 'none') restarted[after]()
          expect(steady.machine.faults()).toEqual([])
        }
        const users = restarted.reload().users.list()
        expect(users).toEqual(steady.machine.users.list())
        expect(new Map(users.map(({ name, entries }) => [name, new Set(entries.map(keyOf))]))).toEqual(model)
        expect([restarted.digest, restarted.tableDigest()]).toEqual([steady.digest, steady.digest])
      }),
      { numRuns: 40 },
    )
  })

  test('with damaged commands leaves a valid state that can be reloaded', async () => {
    const damage = fc.array(fc.tuple(commands, fc.nat(), fc.integer({ min: 1, max: 255 })), {
      minLength: 20,
      maxLength: 40,
    })
    await fc.assert(
      fc.property(damage, (history) => {
        const harness = started()
        for (const [command, at, mask] of history) {
          const bytes = Buffer.concat(encodeCommand(command).chunks)
          // Past the header and the request key.
          const index = 24 + (at % (bytes.byteLength - 24))
          bytes.writeUInt8(bytes.readUInt8(index) ^ mask, index)
          const { chunks } = encodeEntry(
            harness.nowMs as Millis,
            [{ size: bytes.byteLength, chunks: [bytes] }],
            0,
          )
          expect(harness.applyData(Buffer.concat(chunks))).toHaveLength(1)
        }
        expect(harness.reload().users.list()).toEqual(harness.machine.users.list())
      }),
      { numRuns: 40 },
    )
  })
})

function keyOf({ decision, resource }: PolicyEntry): string {
  return `${decision} ${selectorText(resource)}`
}

/** The model holds the keys of each user's entries. */
function applyToModel(model: Map<string, Set<string>>, command: AccessCommand): void {
  const keys = model.get(command.name) ?? new Set()
  model.set(command.name, keys)
  if (command.type === 'deleteUser') model.delete(command.name)
  if (command.type === 'setPolicy') for (const one of command.entries) keys.add(keyOf(one))
  if (command.type !== 'deletePolicy') return
  for (const decision of command.decision === null ? ['Allow', 'Deny'] : [command.decision]) {
    for (const resource of command.resources) keys.delete(`${decision} ${selectorText(resource)}`)
  }
}

test.each(['Mqtt:a/+/b', 'Mqtt:living room', 'Mqtt:küche/*'])('%s is refused below level 15', (resource) => {
  const harness = started()
  harness.one({ type: 'activate', level: 14 })
  expect(harness.one(set('ann', entry('Mqtt:a/*')))).toEqual(DONE)
  const commands = [set('ann', entry(resource)), unset('ann', null, resource)]
  for (const command of commands) expectRejected(harness, command, 'BAD_REQUEST')
  harness.one({ type: 'activate', level: 15 })
  for (const command of commands) expect(harness.one(command)).toEqual(DONE)
})
