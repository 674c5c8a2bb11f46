/** Declares the commands for users and policies. */
import { choice, FLAG, list32, nullable, struct, TEXT, U64, union } from '../../../base/encoding/layout.ts'
import type { BodyLayout, CommandTable } from '../codec/declaration.ts'
import { REQUEST } from '../codec/fields.ts'
import { ACCESS_LEVEL } from '../levels.ts'
import { DECISIONS, POLICY_ENTRIES, SELECTOR, USER_TYPES } from './access-codec.ts'
import type { DeletePolicy, SecretChange, SetPolicy } from './access-commands.ts'
import { applyAccess } from './apply-access.ts'
import { checkTermsAt } from './policy-levels.ts'

const USER_FIELDS = { request: REQUEST, name: TEXT }
const CREATE_USER = struct({
  ...USER_FIELDS,
  userType: choice(USER_TYPES),
  isEnabled: FLAG,
  isBootstrap: FLAG,
  secret: TEXT,
})
const UPDATE_USER = struct({
  ...USER_FIELDS,
  userType: choice([...USER_TYPES, null]),
  isEnabled: choice([false, true, null]),
  secretChange: union<SecretChange>({
    keep: {},
    retire: {},
    expire: {},
    rotate: { secret: TEXT, graceMs: nullable(U64, 0) },
  }),
})
const SET_POLICY: BodyLayout<Omit<SetPolicy, 'type'>> = {
  ...struct({ ...USER_FIELDS, entries: POLICY_ENTRIES }),
  checkAt: (level, { entries }) => {
    for (const { resource, actions } of entries) checkTermsAt(level, resource, actions)
  },
}
const DELETE_POLICY: BodyLayout<Omit<DeletePolicy, 'type'>> = {
  ...struct({ ...USER_FIELDS, decision: choice([...DECISIONS, null]), resources: list32(SELECTOR) }),
  checkAt: (level, { resources }) => {
    for (const resource of resources) checkTermsAt(level, resource, [])
  },
}

/** A full disk accepts these commands: an operator must be able to log in, and to lock out the client that fills it. */
export const ACCESS_COMMANDS = {
  createUser: {
    kind: 59,
    versions: [{ level: ACCESS_LEVEL, layout: CREATE_USER }],
    apply: applyAccess,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  updateUser: {
    kind: 60,
    versions: [{ level: ACCESS_LEVEL, layout: UPDATE_USER }],
    apply: applyAccess,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  deleteUser: {
    kind: 61,
    versions: [{ level: ACCESS_LEVEL, layout: struct(USER_FIELDS) }],
    apply: applyAccess,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  setPolicy: {
    kind: 62,
    versions: [{ level: ACCESS_LEVEL, layout: SET_POLICY }],
    apply: applyAccess,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  deletePolicy: {
    kind: 63,
    versions: [{ level: ACCESS_LEVEL, layout: DELETE_POLICY }],
    apply: applyAccess,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
