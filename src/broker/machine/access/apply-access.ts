/** Applies the commands for users and policies. A rejected command changes nothing, and no reply contains a secret. */
import type { PolicyEntry, ResourceSelector, User } from '../../../base/access/access.ts'
import {
  entryFault,
  isExtendedMqtt,
  POLICY_ENTRIES_MAX,
  POLICY_ENTRIES_PER_USER_MAX,
  SECRET_GRACE_MS_MAX,
  secretFault,
  selectorFault,
  userNameFault,
  USERS_MAX,
} from '../../../base/access/access-limits.ts'
import { selectorText } from '../../../base/access/access-text.ts'
import { unreachable } from '../../../base/assert.ts'
import type { Refused, Reply } from '../commands.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { MQTT_RESOURCE_SYNTAX_LEVEL } from '../levels.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import type {
  AccessCommand,
  CreateUser,
  DeletePolicy,
  SecretChange,
  SetPolicy,
  UpdateUser,
} from './access-commands.ts'
import { isAdministrator } from './users.ts'

type Secrets = Pick<User, 'secret' | 'previousSecret'>

/** A repeat of a request that succeeded replies `done` and does not undo later changes. */
export function applyAccess(state: MachineState, command: AccessCommand): Reply {
  const kind = REQUEST_KINDS[command.type]
  if (state.requests.find(command.request, kind, state.timeWithLeader) >= 0) return DONE
  const fault = accessCommandFault(command) ?? levelFault(state.level, command)
  if (fault !== undefined) return refused('BAD_REQUEST', fault)
  const reply = change(state, command)
  if (reply.type === 'done') state.requests.rememberDone(command.request, kind, state.timeWithLeader)
  return reply
}

/** Why a command is invalid in any state; `undefined` if it is valid. A valid command can be encoded. */
export function accessCommandFault(command: AccessCommand): string | undefined {
  const fault = userNameFault(command.name)
  if (fault !== undefined) return fault
  switch (command.type) {
    case 'createUser':
      return secretFault(command.secret)
    case 'updateUser': {
      const { secretChange } = command
      if (secretChange.type !== 'rotate') return undefined
      if ((secretChange.graceMs ?? 0) > SECRET_GRACE_MS_MAX) return 'a grace period is at most 366 days'
      return secretFault(secretChange.secret)
    }
    case 'deleteUser':
      return undefined
    case 'setPolicy':
      return listFault(command.entries, entryFault) ?? duplicateFault(command.entries)
    case 'deletePolicy':
      return listFault(command.resources, selectorFault)
    default:
      return unreachable(command)
  }
}

function levelFault(level: number, command: AccessCommand): string | undefined {
  const isExtended =
    command.type === 'setPolicy'
      ? command.entries.some(({ resource }) => isExtendedMqtt(resource))
      : command.type === 'deletePolicy' && command.resources.some(isExtendedMqtt)
  if (!isExtended || level >= MQTT_RESOURCE_SYNTAX_LEVEL) return undefined
  return `Mqtt resources with +, blanks or non-ASCII text need format level ${MQTT_RESOURCE_SYNTAX_LEVEL}`
}

function listFault<Item>(
  items: readonly Item[],
  faultOf: (item: Item) => string | undefined,
): string | undefined {
  if (items.length === 0 || items.length > POLICY_ENTRIES_PER_USER_MAX) {
    return `a policy change names 1 to ${POLICY_ENTRIES_PER_USER_MAX} resources`
  }
  return items.map(faultOf).find((fault) => fault !== undefined)
}

function duplicateFault(entries: readonly PolicyEntry[]): string | undefined {
  const keys = entries.map(entryKey)
  const duplicate = keys.find((key, at) => keys.indexOf(key) !== at)
  return duplicate === undefined ? undefined : `the change has two entries for ${duplicate}`
}

function change(state: MachineState, command: AccessCommand): Reply {
  if (command.type === 'createUser') return createUser(state, command)
  const user = state.users.user(command.name)
  if (user === undefined) return refused('USER_NOT_FOUND', `user "${command.name}" does not exist`)
  switch (command.type) {
    case 'updateUser':
      return updateUser(state, user, command)
    case 'deleteUser':
      if (isLastAdministrator(state, user)) return lastAdministrator(user)
      state.settings.unsetAll('user', user.name)
      state.users.delete(user.name)
      return DONE
    case 'setPolicy':
      return setPolicy(state, user, command)
    case 'deletePolicy':
      return deletePolicy(state, user, command)
    default:
      return unreachable(command)
  }
}

function createUser({ users, now }: MachineState, command: CreateUser): Reply {
  const { name, userType: type, isEnabled, secret } = command
  if (command.isBootstrap && users.hasEverHadUsers) return DONE
  const existing = users.user(name)
  if (existing !== undefined) {
    const isSame = existing.type === type && existing.isEnabled === isEnabled && existing.secret === secret
    return isSame ? DONE : refused('USER_EXISTS', `user "${name}" already exists`)
  }
  if (users.count >= USERS_MAX) return refused('LIMIT_REACHED', `there can be at most ${USERS_MAX} users`)
  const user: User = {
    name,
    type,
    isEnabled,
    secret,
    previousSecret: undefined,
    entries: [],
    createdAtMs: now,
    updatedAtMs: now,
  }
  if (!users.hasEverHadUsers && !isAdministrator(user)) {
    return refused('ILLEGAL_OPERATION', 'the first user must be an enabled super user')
  }
  users.put(user)
  return DONE
}

function updateUser(state: MachineState, user: User, command: UpdateUser): Reply {
  const secrets = changedSecrets(user, command.secretChange, state.now)
  if (secrets === undefined) {
    const message = `the previous secret of user "${user.name}" is still valid, and clients may use it: retire it before the next rotation, or rotate with a grace period of 0`
    return refused('ILLEGAL_OPERATION', message)
  }
  const updated: User = {
    ...user,
    type: command.userType ?? user.type,
    isEnabled: command.isEnabled ?? user.isEnabled,
    secret: secrets.secret,
    previousSecret: secrets.previousSecret,
    updatedAtMs: state.now,
  }
  if (isLastAdministrator(state, user) && !isAdministrator(updated)) return lastAdministrator(user)
  state.users.put(updated)
  return DONE
}

/** The secrets after a change; `undefined` if a rotation without downtime would displace a valid previous secret. */
function changedSecrets(user: User, secretChange: SecretChange, now: number): Secrets | undefined {
  const { secret, previousSecret } = user
  const valid = (previousSecret?.expiresAtMs ?? Infinity) > now ? previousSecret : undefined
  if (secretChange.type !== 'rotate') {
    return { secret, previousSecret: secretChange.type === 'retire' ? undefined : valid }
  }
  const { secret: next, graceMs } = secretChange
  if (graceMs === 0) return { secret: next, previousSecret: undefined }
  const expiresAtMs = graceMs === null ? undefined : now + graceMs
  if (next === secret) {
    // A repeated rotation keeps the previous secret, and can only shorten its grace period.
    const isShorter = valid !== undefined && (expiresAtMs ?? Infinity) < (valid.expiresAtMs ?? Infinity)
    return { secret, previousSecret: isShorter ? { secret: valid.secret, expiresAtMs } : valid }
  }
  if (valid !== undefined && valid.secret !== next) return undefined
  return { secret: next, previousSecret: { secret, expiresAtMs } }
}

function setPolicy({ users, now }: MachineState, user: User, command: SetPolicy): Reply {
  const byKey = new Map([...user.entries, ...command.entries].map((entry) => [entryKey(entry), entry]))
  if (byKey.size > POLICY_ENTRIES_PER_USER_MAX) {
    return refused('LIMIT_REACHED', `a user can have at most ${POLICY_ENTRIES_PER_USER_MAX} policy entries`)
  }
  if (users.entryCount - user.entries.length + byKey.size > POLICY_ENTRIES_MAX) {
    return refused(
      'LIMIT_REACHED',
      `all users together can have at most ${POLICY_ENTRIES_MAX} policy entries`,
    )
  }
  users.put({ ...user, entries: [...byKey.values()], updatedAtMs: now })
  return DONE
}

function deletePolicy(
  { users, now }: MachineState,
  user: User,
  { resources, decision }: DeletePolicy,
): Reply {
  const matches = (entry: PolicyEntry, resource: ResourceSelector): boolean =>
    entry.decision === (decision ?? entry.decision) && isSameSelector(entry.resource, resource)
  // A mistyped revocation must not look like a successful one.
  const missing = resources.find((resource) => !user.entries.some((entry) => matches(entry, resource)))
  if (missing !== undefined) {
    const message = `user "${user.name}" has no ${decision ?? 'policy'} entry for ${selectorText(missing)}`
    return refused('ILLEGAL_OPERATION', message)
  }
  const entries = user.entries.filter((entry) => !resources.some((resource) => matches(entry, resource)))
  users.put({ ...user, entries, updatedAtMs: now })
  return DONE
}

function isSameSelector(a: ResourceSelector, b: ResourceSelector): boolean {
  return a.type === b.type && a.pattern === b.pattern && a.name === b.name
}

export function entryKey({ resource, decision }: PolicyEntry): string {
  return `${decision} ${selectorText(resource)}`
}

function isLastAdministrator({ users }: MachineState, user: User): boolean {
  return isAdministrator(user) && users.administratorCount === 1
}

function lastAdministrator({ name }: User): Refused {
  const message = `user "${name}" is the last enabled super user and cannot be deleted, disabled or demoted; create another super user first`
  return refused('ILLEGAL_OPERATION', message)
}
