/** The inputs and the steps of a deployment plan. */
import type { MemberFacts } from '../../../health/status/status-facts.ts'
import type { MemberList } from '../../../rpc/generated/members-types.ts'
import type { HostSet, HostFile } from '../../deployment/host-set.ts'
import type { Deployment } from '../../deployment/deployment.ts'
import type { HostFacts, MemberIdentity } from '../observe.ts'

/** `joining`: founded, but not yet in the cluster. Only such a group is joined, so a removed group never returns. */
export type FoundedState = 'joining' | 'founded'

export interface Desired {
  readonly deployment: Deployment
  /** `program` is the path of `dledger` in the installed release. */
  readonly release: { readonly version: string; readonly program: string; readonly formatLevel: number }
  /** By host, the certificates and keys that must be written. */
  readonly secrets: ReadonlyMap<string, readonly HostFile[]>
  /** The hosts that get no step. */
  readonly absentHosts: readonly string[]
  readonly allowsDowntime: boolean
  readonly allowsDowngrade: boolean
}

export interface Facts {
  readonly hosts: ReadonlyMap<string, HostFacts>
  /** Every group that a member knows of. */
  readonly groups: ReadonlyMap<string, GroupState>
  /** What the deployment's record and its directory know. */
  readonly founded: ReadonlyMap<string, FoundedState>
  /** As in the deployment's record. */
  readonly replacedClusterIds: readonly string[]
  readonly recordedGroups?: Readonly<Record<string, { readonly clusterId: string }>> | undefined
  readonly formerVoters?: Readonly<Record<string, readonly string[]>> | undefined
  /** By group, the running members on hosts that the file lacks. A new member must not get an id that they have met. */
  readonly outsiders?: ReadonlyMap<string, readonly MemberIdentity[]>
}

export interface GroupState {
  /** As the leader reports it. `undefined` unless a leader answers. */
  readonly list: MemberList | undefined
  /** The leader that other members follow, if it does not answer this command. */
  readonly unreachedLeader?: UnreachedLeader | undefined
  /** The client addresses of the members that answer. */
  readonly answering: readonly string[]
  readonly members: readonly MemberFacts[]
  /** The members that answer, of every cluster with the group's name. */
  readonly running?: readonly { readonly host: string; readonly clusterId: string }[]
  /** The target site of an interrupted switch. */
  readonly switchSite?: string | undefined
  /** Why the group is not healthy. */
  readonly reasons: readonly string[]
}

export interface UnreachedLeader {
  readonly host: string
  readonly clusterId: string
  readonly error: string
}

export interface Member {
  readonly group: string
  readonly id: number
}

/** The change of one host, which has at most one member of each group. */
export interface Update {
  readonly type: 'update'
  readonly host: string
  readonly set: HostSet
  readonly files: readonly (HostFile & { readonly before: string | undefined })[]
  /** The `dledger` to link into the PATH. */
  readonly program: string | undefined
  /** Units to stop before the change and to start after it. */
  readonly restarts: readonly string[]
  readonly enables: readonly string[]
  /** The running members among `restarts`. Their groups must be able to spare them. */
  readonly interrupts: readonly Member[]
  /** The members start at new addresses, so their groups recover only with a later step. */
  readonly isMove?: true
}

/** A host that has a new address, with its data. */
export interface Move {
  readonly host: string
  readonly former: string
  /** The machine still answers at its former address, so its members may be serving. */
  readonly hasBoth: boolean
}

/** Records the new addresses of a member in its group's log. */
export interface Readdress extends Member {
  readonly type: 'readdress'
  readonly host: string
  readonly former: string
  readonly peerEndpoint: string
  readonly clientEndpoint: string
}

export interface Admission extends Member {
  readonly type: 'admit'
  readonly host: string
  readonly peerEndpoint: string
  readonly clientEndpoint: string
  /** The member to replace; 0 if the group grows. */
  readonly oldId: number
  readonly set: HostSet
  /** `undefined`: the member becomes a voter. */
  readonly standbySite: string | undefined
}

/** Records the site of a member. */
export interface Placement extends Member {
  readonly type: 'place'
  readonly host: string
  readonly site: string
}

/** Removes a standby from its group. */
export interface Dismissal extends Member {
  readonly type: 'dismiss'
  readonly host: string
}

export interface Retirement extends Member {
  readonly type: 'retire'
  readonly host: string
  readonly set: HostSet
  readonly clusterId: string
}

/** Empties a member's directory without deleting anything. */
export interface SetAside {
  readonly type: 'setAside'
  readonly host: string
  readonly set: HostSet
  readonly group: string
  /** The path of a `dledger` of this version on the host. */
  readonly program: string
  /** The cluster that gets the directory. A member of this cluster is left alone. */
  readonly clusterId: string
}

/** The one host of a plan for `--canary`. */
export interface Canary {
  readonly host: string
  /** The steps of the whole plan that wait for a deploy without `--canary`. Rule: not empty. */
  readonly deferred: readonly Step[]
}

/** A step that is one script on one host. */
export type HostStep =
  | Update
  | Retirement
  | {
      readonly type: 'found'
      readonly host: string
      readonly set: HostSet
      readonly group: string
      readonly clusterId: string
    }
  | { readonly type: 'backup'; readonly host: string; readonly isEnabled: boolean }
  | { readonly type: 'removeCaKey'; readonly host: string }
  | { readonly type: 'removeNameServer'; readonly host: string }

export type Step =
  | HostStep
  | SetAside
  | Admission
  | Placement
  | Dismissal
  | Readdress
  | { readonly type: 'relink'; readonly groups: readonly string[] }
  | { readonly type: 'upload'; readonly host: string; readonly version: string }
  | { readonly type: 'record'; readonly group: string; readonly state: FoundedState }
  | { readonly type: 'join'; readonly groups: readonly string[] }
