/** The commands that change users and their policy entries. Each names its request, so a repeat changes nothing. */
import type { Decision, PolicyEntry, ResourceSelector, UserType } from '../../../base/access/access.ts'
import type { RequestKey } from '../primitives.ts'

interface UserCommand {
  readonly request: RequestKey
  /** The user's name. */
  readonly name: string
}

export interface CreateUser extends UserCommand {
  readonly type: 'createUser'
  readonly userType: UserType
  readonly isEnabled: boolean
  readonly secret: string
  /** The command has no effect if any user exists. */
  readonly isBootstrap: boolean
}

export type SecretChange =
  | { readonly type: 'keep' }
  /** Ends the previous secret. */
  | { readonly type: 'retire' }
  /** Ends the previous secret if its grace period has ended in log time. */
  | { readonly type: 'expire' }
  /** The current secret becomes the previous one for `graceMs`: not at all for 0, until it is retired for `null`. */
  | { readonly type: 'rotate'; readonly secret: string; readonly graceMs: number | null }

/** `null` leaves a field unchanged. */
export interface UpdateUser extends UserCommand {
  readonly type: 'updateUser'
  readonly userType: UserType | null
  readonly isEnabled: boolean | null
  readonly secretChange: SecretChange
}

/** Deletes the user with its policy entries. */
export interface DeleteUser extends UserCommand {
  readonly type: 'deleteUser'
}

/** Adds entries, all or none. Each replaces the user's entry with the same resource and decision. */
export interface SetPolicy extends UserCommand {
  readonly type: 'setPolicy'
  readonly entries: readonly PolicyEntry[]
}

/** Deletes the user's entries for these resources, all or none: each resource must have one. */
export interface DeletePolicy extends UserCommand {
  readonly type: 'deletePolicy'
  readonly resources: readonly ResourceSelector[]
  /** `null`: both decisions. */
  readonly decision: Decision | null
}

export type AccessCommand = CreateUser | UpdateUser | DeleteUser | SetPolicy | DeletePolicy
