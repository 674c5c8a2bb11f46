/**
 * Users and policies (RocketMQ's ACL 2.0), for super users only. No answer has a secret. With `-c`, mqadmin sends a change
 * to every member of a group, so repeating one succeeds.
 */
import { z } from 'zod'
import type { AccessAdmin } from '../../../admin/access/access-admin.ts'
import { parseEntry } from '../../../admin/access/access-changes.ts'
import { parseShape } from '../../../admin/rocketmq/parse-shape.ts'
import { userNameFault } from '../../../base/access/access-limits.ts'
import { BrokerError } from '../../../base/errors.ts'
import { unless } from '../../../base/tasks/unless.ts'
import type { AclEntry, UserSummary } from '../../../rpc/generated/access-types.ts'
import type { Command, Handler, Reply } from '../api.ts'
import { decodeRequestBody } from '../codec/fastjson.ts'
import { textField } from '../codec/fields.ts'
import { RequestCode } from '../codes.ts'
import { type AdminContext, adminHandler, jsonReply, SUCCESS } from './context.ts'

const USER = z.object({
  password: z.string().nullish(),
  userType: z.string().nullish(),
  userStatus: z
    .string()
    .toLowerCase()
    .pipe(z.enum(['enable', 'disable']))
    .nullish(),
})
const ENTRY = z.object({
  resource: z.string(),
  actions: z.array(z.string()),
  sourceIps: z.array(z.string()).nullish(),
  decision: z.string(),
})
const POLICY = z.object({
  policyType: z
    .string()
    .regex(/^custom$/i)
    .nullish(),
  entries: z.array(ENTRY),
})
const ACL = z.object({ policies: z.array(POLICY) })

const nameOf = (command: Command): string => textField(command, 'username')
const userOf = (command: Command) => parseShape(USER, decodeRequestBody(command.body), 'the user')

export function accessHandlers({ admin: { access } }: AdminContext): Handler[] {
  const read = (code: number, run: (command: Command) => Promise<unknown>): Handler =>
    adminHandler(
      code,
      () => 'superUser',
      async (_call, command) => {
        const value = await run(command)
        return value === undefined ? SUCCESS : jsonReply(value)
      },
    )
  const change = (
    code: number,
    user: typeof nameOf,
    run: (name: string, command: Command) => Promise<unknown>,
  ): Handler =>
    adminHandler(
      code,
      () => 'superUser',
      async (_call, command): Promise<Reply> => run(user(command), command).then(() => SUCCESS),
      // An invalid name can be a misplaced secret.
      (command) => (userNameFault(user(command)) === undefined ? `User:${user(command)}` : 'User:(invalid)'),
    )
  const find = (name: string) => unless(['USER_NOT_FOUND'], access.getUser(name))
  return [
    change(RequestCode.AUTH_CREATE_USER, nameOf, (name, command) => {
      const { password, userType, userStatus } = userOf(command)
      const user = {
        name,
        type: userType ?? '',
        secretKey: password ?? '',
        disabled: userStatus === 'disable',
      }
      return access.change({ change: 'createUser', requestId: '', ...user })
    }),
    change(RequestCode.AUTH_UPDATE_USER, nameOf, (name, command) => {
      const { password, userType, userStatus } = userOf(command)
      return access.change({
        change: 'updateUser',
        requestId: '',
        name,
        type: userType ?? '',
        retirePreviousSecret: false,
        ...(userStatus && { enabled: userStatus === 'enable' }),
        ...(password && { secretKey: password, graceMs: 0 }),
      })
    }),
    change(RequestCode.AUTH_DELETE_USER, nameOf, (name) =>
      unless(['USER_NOT_FOUND'], access.change({ change: 'deleteUser', requestId: '', name })),
    ),
    read(RequestCode.AUTH_GET_USER, async (command) => {
      const user = (await find(nameOf(command)))?.user
      return user ? userInfo(user) : undefined
    }),
    read(RequestCode.AUTH_LIST_USER, async (command) =>
      (await access.listUsers())
        .filter(({ name }) => name.includes(textField(command, 'filter', '')))
        .map(userInfo),
    ),
    change(RequestCode.AUTH_CREATE_ACL, subjectOf, (user, command) => setPolicy(access, user, command)),
    change(RequestCode.AUTH_UPDATE_ACL, subjectOf, (user, command) => setPolicy(access, user, command)),
    change(RequestCode.AUTH_DELETE_ACL, subjectOf, async (user, command) => {
      // Every policy here is of the type Custom.
      if (textField(command, 'policyType', '').toLowerCase() === 'default') return
      const resource = textField(command, 'resource', '')
      const all = (await find(user))?.entries.map((entry) => entry.resource) ?? []
      if (all.length > 0)
        await removeEntries(access, user, resource === '' ? [...new Set(all)] : [resource], '')
    }),
    read(RequestCode.AUTH_GET_ACL, async (command) => {
      const entries = (await find(subjectOf(command)))?.entries ?? []
      return entries.length === 0 ? undefined : aclInfo(subjectOf(command), entries)
    }),
    read(RequestCode.AUTH_LIST_ACL, (command) => listAcls(access, command)),
  ]
}

/** RocketMQ keeps one entry for a resource, so a new entry also replaces one with the opposite decision. */
async function setPolicy(access: AccessAdmin, user: string, command: Command): Promise<void> {
  const entries = parseShape(ACL, decodeRequestBody(command.body), 'the ACL')
    .policies.flatMap((policy) => policy.entries)
    .map((entry) => ({ ...entry, sourceIps: entry.sourceIps ?? [] }))
  await access.change({ change: 'setPolicy', requestId: '', user, entries })
  const held = new Set((await access.getUser(user)).entries.map((entry) => keyOf(entry)))
  const given = new Set(entries.map((entry) => keyOf(entry)))
  for (const entry of entries) {
    const decision = parseEntry(entry).decision === 'Allow' ? 'Deny' : 'Allow'
    const opposite = keyOf({ ...entry, decision })
    if (held.has(opposite) && !given.has(opposite))
      await removeEntries(access, user, [entry.resource], decision)
  }
}

function keyOf(entry: AclEntry): string {
  const { decision, resource } = parseEntry(entry)
  return `${decision} ${resource.type} ${resource.pattern} ${resource.name}`
}

function removeEntries(
  access: AccessAdmin,
  user: string,
  resources: readonly string[],
  decision: string,
): Promise<unknown> {
  return unless(
    ['ILLEGAL_OPERATION'],
    access.change({ change: 'deletePolicy', requestId: '', user, resources, decision }),
  )
}

async function listAcls(access: AccessAdmin, command: Command): Promise<object[]> {
  const [subject, resource] = [
    textField(command, 'subjectFilter', ''),
    textField(command, 'resourceFilter', ''),
  ]
  const acls: object[] = []
  for (let after: string | undefined = ''; after !== undefined;) {
    const { policies, more } = await access.listPolicies({ user: '', after })
    for (const { user, entries } of policies) {
      const matching = entries.filter((entry) => entry.resource.includes(resource))
      if (`User:${user}`.includes(subject) && matching.length > 0) acls.push(aclInfo(user, matching))
    }
    after = more ? policies.at(-1)?.user : undefined
  }
  return acls
}

function subjectOf(command: Command): string {
  const name = /^user:(.*)$/is.exec(textField(command, 'subject'))?.[1]
  if (name === undefined) throw new BrokerError('BAD_REQUEST', 'a subject has the form User:NAME')
  return name
}

function userInfo({ name, type, enabled }: UserSummary): object {
  return { username: name, userType: type, userStatus: enabled ? 'enable' : 'disable' }
}

function aclInfo(user: string, entries: readonly AclEntry[]): object {
  return { subject: `User:${user}`, policies: [{ policyType: 'Custom', entries }] }
}
