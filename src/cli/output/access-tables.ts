/** Users and policy entries as text. */
import { displayResource } from '../../base/text/display-names.ts'
import type { UserDetail, UserPolicy, UserSummary } from '../../rpc/generated/access-types.ts'
import { terminalWidth } from './terminal.ts'
import { tableText } from './text-table.ts'

/** The output of `user list`. */
export function usersText(users: readonly UserSummary[]): string {
  if (users.length === 0) return 'There are no users.'
  return tableText(
    [
      { head: 'USER', worth: 9, cell: (user) => user.name },
      { head: 'TYPE', worth: 8, cell: (user) => user.type },
      { head: 'STATUS', worth: 7, cell: statusText },
      { head: 'ENTRIES', worth: 5, right: true, cell: (user) => String(user.entryCount) },
      { head: 'PREVIOUS SECRET', worth: 6, cell: previousSecretText },
    ],
    users,
    terminalWidth(),
  )
}

/** The output of `user describe`. */
export function userText({ user, entries }: UserDetail): string {
  if (user === null || user === undefined) return ''
  const lines = [
    `User             ${user.name}`,
    `Type             ${user.type}`,
    `Status           ${statusText(user)}`,
    `Previous secret  ${previousSecretText(user)}`,
    `Created          ${new Date(user.createdMs).toISOString()}`,
    `Updated          ${new Date(user.updatedMs).toISOString()}`,
    '',
  ]
  if (user.type === 'Super') lines.push('A super user may do everything; policy entries do not apply.')
  else if (entries.length === 0) lines.push('The user has no policy entries, so it is denied every resource.')
  if (entries.length > 0) lines.push(policiesText([{ user: user.name, entries }]))
  return lines.join('\n')
}

/** The output of `acl list`. It ignores the terminal's width, because every column changes what an entry means. */
export function policiesText(policies: readonly UserPolicy[]): string {
  const rows = policies.flatMap(({ user, entries }) => entries.map((entry) => ({ user, ...entry })))
  if (rows.length === 0) return 'There are no policy entries.'
  return tableText(
    [
      { head: 'USER', worth: 1, cell: (row) => row.user },
      { head: 'DECISION', worth: 1, cell: (row) => row.decision },
      { head: 'RESOURCE', worth: 1, cell: (row) => displayResource(row.resource) },
      { head: 'ACTIONS', worth: 1, cell: (row) => row.actions.join(',') },
      { head: 'SOURCES', worth: 1, cell: (row) => row.sourceIps.join(',') || 'any' },
    ],
    rows,
    undefined,
  )
}

function statusText({ enabled }: UserSummary): string {
  return enabled ? 'enabled' : 'disabled'
}

function previousSecretText({ hasPreviousSecret, previousSecretExpiresMs: expiresMs }: UserSummary): string {
  if (!hasPreviousSecret) return 'none'
  return `valid until ${expiresMs === 0 ? 'retired' : new Date(expiresMs).toISOString()}`
}
