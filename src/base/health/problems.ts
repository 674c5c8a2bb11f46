/** The codes of what a member reports about itself and its peers. A reader decides by the code, and only prints the text. */

/**
 * Every code, with its meaning for docs/reference/findings.md. Codes travel between members: add, but never rename.
 * A reader takes a code that it does not know for `other`.
 */
export const PROBLEMS = {
  other: 'Anything without a code of its own',
  superseded: 'A recovery or a site failover has superseded the cluster of the refused member',
  misaddressed: 'A connection was meant for member `memberId`, and another member answered',
  'tls-required': 'The peer port refuses plaintext',
  'certificate-refused': "The peer port refuses the dialing member's certificate",
  'group-removed': 'Another broker group does not record this one',
  'connection-refused': 'Nothing listens at the address of a name server',
  'tls-failed': 'TLS with a name server fails',
  'address-untrusted': "A name server's `trustedNetworks` lacks the address of the member",
  'state-not-loaded': 'The state of the member does not load',
  'checkpoint-failed': 'No checkpoint could be written',
  founding: 'The member has an empty log, and waits for the other founders',
  'log-damaged': 'Damaged records are not repaired yet',
  'vote-in-doubt': 'The end of the log was damaged, or the data directory was rolled back',
  'duplicate-member': 'A second process with the id of a connected member is refused',
  'rolled-back': 'A data directory was found rolled back within the last day',
  'history-conflict': 'The member ignores a peer whose history conflicts with its own',
  'history-diverged': 'The member has entries that its group has lost',
  removed: 'The member was removed from its group',
  'not-added': 'The member waits to be added to its group',
  'rejoin-pending': 'The group was restored or recovered, and has not rejoined its cluster',
  'subscriptions-differ': 'The members of `consumerGroup` have different subscriptions',
  'filter-awaited': 'A message of `topic` waits for a consumer of `consumerGroup` whose filter matches it',
  overloaded: 'Connections or calls were refused in the last minute',
  'memory-limit': 'The memory limit is too small, or has refused sends',
  'memory-exhausted': 'The leader refuses all sends for lack of memory',
  'upgrade-pending': 'Members of an older version hold the group back',
  'subscriptions-behind':
    'Kept messages are not released, because another broker group may have subscriptions that this one lacks',
  'transactions-parked': 'Producers did not end their transactions',
  'transactions-unasked': 'No producer of `topic` can be asked about its transactions',
  'messages-unreadable': 'The bytes of messages were deleted before the messages expired',
  'log-time-skewed': 'Log time differs from the clocks',
  'clock-ignored': "The member's clock differs from that of the majority",
  'disk-low': 'The disk of a follower is nearly full',
  'disk-refuses-sends': 'The leader refuses sends for lack of disk space',
  'disk-remedy': 'How to free disk space. It accompanies `disk-refuses-sends`, as its advice.',
  'disk-reserve-exhausted': 'The remaining disk space is reserved for retention',
  'follower-disk-full': 'Member `memberId` receives no entries until its disk has space',
  'disk-slow': 'The disk is slow',
  'disk-hung': 'A write to the disk does not return',
  'job-failing': 'The background job `job` has failed `failures` times in a row',
  'memory-budget': 'A memory budget of the state machine is nearly used up',
  'disk-forecast': 'The disk is forecast to fill up',
  'log-output': 'The log output or the audit file cannot be written',
  'size-limit':
    'Other files keep the data directory above `retention.bytes`, or sends are slowed or refused to keep it',
  defect: 'A request hit an internal error',
  quota: 'A quota needs attention',
  'subscription-unused':
    'The subscription of `consumerGroup` to `topic` has a large backlog, and is unused or makes no progress',
  'overdue-space':
    'Space will soon be short, and then holders of overdue messages lose them, or the sends of their topics are refused',
  'first-reader-awaited':
    'Messages of `topic` that wait for a first reader hold much of the limit on kept data',
  'count-limit': 'A limit on a count is nearly reached',
  backup: 'The last backup is too old',
  'write-permission': 'The broker group is closed to sends',
  'ignored-namespaces': 'Classic clients state a namespace that is not isolated',
  'shared-names':
    'A member of 1.2.0 or earlier serves clients of different namespaces that share topics or consumer groups',
} as const

export type ProblemCode = keyof typeof PROBLEMS

/** A code with its fields. `PROBLEMS` names the fields of each code. A name is absent if the reader may not list it. */
export interface Coded {
  readonly code: ProblemCode
  readonly memberId?: number
  readonly topic?: string
  readonly consumerGroup?: string
  readonly job?: string
  readonly failures?: number
}

export interface Problem extends Coded {
  readonly text: string
}

/** A problem for each sentence that is present. */
export function problemsWith(code: ProblemCode, texts: readonly (string | null | undefined)[]): Problem[] {
  return texts.flatMap((text) => (text == null ? [] : { code, text }))
}

/** A problem without its sentence, as it travels beside that sentence. */
export function codeOf({ text: _text, ...coded }: Problem): Coded {
  return coded
}

/** Reads a code from another process, whose version may know more codes. */
export function problemCodeOf(code: string): ProblemCode {
  return isProblemCode(code) ? code : 'other'
}

/** `error` is left out for a reader who may not see every name, because an error can quote any. */
export function failingJobText(job: string, failures: number, error?: string): string {
  const cause = error === undefined ? '' : ` (${error})`
  return `background job "${job}" failed ${failures} times in a row${cause}: fix that cause or restart this member; the job is retried automatically`
}

/** The start of the sentence of `subscriptions-differ`, which names no topic. */
export function differingSubscriptionsText(consumerGroup: string): string {
  return `members of consumer group ${consumerGroup} differ in what they subscribe to`
}

/** `clients` is left out for a reader who may not see every name. */
export function ignoredNamespacesText(clients?: string): string {
  const named = clients === undefined ? '' : ` (${clients})`
  return `the namespaces that classic clients set with setNamespaceV2 are ignored${named}, so they share topics and consumer groups: to isolate them, let them finish their backlog, stop them, and use "config set namespaces.isolateClassic=true" (docs/using/namespaces.md)`
}

function isProblemCode(code: string): code is ProblemCode {
  return Object.hasOwn(PROBLEMS, code)
}
