/** The lists of all users and of all policy entries. */
import './access.css'
import { Plus, ShieldCheck, Users } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { displayResource } from '../../../../base/text/display-names.ts'
import type { AclEntry, PolicyList, UserList, UserSummary } from '../../../../rpc/generated/access-types.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  common,
  Empty,
  href,
  Loaded,
  matches,
  numberColumn,
  Page,
  type PageProps,
  rpc,
  SearchBox,
  session,
  Table,
  tableState,
  Tabs,
  TextLink,
  Time,
  useQuery,
  useRpc,
} from '../../kit/index.ts'
import { AuthOffNotice, StatusBadge, TypeBadge } from './badges.tsx'
import { CoverageNotice } from './changes.tsx'
import { entryColumns } from './entries.tsx'
import { t } from './strings.ts'
import { CreateUserDialog } from './user-dialogs.tsx'
import { UserPage } from './user-page.tsx'

/** The list of all entries can have several megabytes, and rarely changes. */
const POLICIES_POLL_MS = 60_000

type UserEntry = AclEntry & { readonly user: string }

/** The routes `#/access` and `#/access/NAME`. */
export function AccessPage({ path: [name] }: PageProps): JSX.Element {
  return name === undefined ? <Lists /> : <UserPage name={name} />
}

function Lists(): JSX.Element {
  const list = useRpc('dledger.v1.Access/ListUsers', {})
  const [isCreating, setCreating] = useState(false)
  return (
    <Page
      title={t.title}
      description={t.intro}
      actions={
        list.data && (
          <Button variant="primary" icon={Plus} onClick={() => setCreating(true)}>
            {t.createUser}
          </Button>
        )
      }
    >
      <AuthOffNotice />
      <Loaded query={list}>
        {(data) => (
          <Tabs
            label={t.title}
            tabs={[
              {
                id: 'users',
                label: t.users,
                count: data.users.length,
                render: () => <UserTable {...data} />,
              },
              {
                id: 'policies',
                label: t.policies,
                count: data.users.reduce((sum, user) => sum + user.entryCount, 0),
                render: () => <EntryTable />,
              },
            ]}
          />
        )}
      </Loaded>
      {isCreating && (
        <CreateUserDialog isFirst={list.data?.users.length === 0} onClose={() => setCreating(false)} />
      )}
    </Page>
  )
}

function UserTable({ users, coverage }: UserList): JSX.Element {
  const { search } = tableState()
  const columns: Column<UserSummary>[] = [
    {
      key: 'name',
      title: common.name,
      sort: (user) => user.name,
      render: ({ name }) => (
        <div class="row">
          <UserLink name={name} />
          {name === session.value?.user && <Badge>{t.you}</Badge>}
        </div>
      ),
    },
    { key: 'type', title: t.type, sort: (user) => user.type, render: (user) => <TypeBadge user={user} /> },
    {
      key: 'status',
      title: t.status,
      sort: (user) => Number(user.enabled),
      render: (user) => <StatusBadge user={user} />,
    },
    numberColumn('entries', t.policies, (user) => user.entryCount),
    numberColumn(
      'updated',
      t.updated,
      (user) => user.updatedMs,
      (value) => <Time ms={value} />,
    ),
  ]
  return (
    <>
      <CoverageNotice coverage={coverage} />
      <Card>
        <SearchBox label={t.searchUsers} />
        <Table
          label={t.users}
          columns={columns}
          rows={users.filter((user) => matches(search, user.name))}
          rowKey={(user) => user.name}
          defaultSort="name"
          empty={
            <Empty icon={Users} title={t.noUsers}>
              {t.firstUserHint}
            </Empty>
          }
        />
      </Card>
    </>
  )
}

function EntryTable(): JSX.Element {
  const query = useQuery(loadEntries, [], { pollMs: POLICIES_POLL_MS })
  const { search } = tableState()
  const user: Column<UserEntry> = {
    key: 'user',
    title: t.user,
    sort: (entry) => entry.user,
    render: (entry) => <UserLink name={entry.user} />,
  }
  return (
    <Loaded query={query}>
      {({ entries, coverage }) => (
        <>
          <CoverageNotice coverage={coverage} />
          <Card>
            <SearchBox label={t.searchEntries} />
            <Table<UserEntry>
              label={t.policies}
              columns={[user, ...entryColumns()]}
              rows={entries.filter((entry) => matches(search, entry.user, displayResource(entry.resource)))}
              rowKey={(entry) => `${entry.user} ${entry.decision} ${entry.resource}`}
              empty={
                <Empty icon={ShieldCheck} title={t.noEntries}>
                  {t.noEntriesHint}
                </Empty>
              }
            />
          </Card>
        </>
      )}
    </Loaded>
  )
}

function UserLink({ name }: { readonly name: string }): JSX.Element {
  return <TextLink href={href(['access', name])} value={name} />
}

async function loadEntries(
  signal: AbortSignal,
): Promise<{ entries: UserEntry[]; coverage: PolicyList['coverage'] }> {
  const pages: PolicyList[] = []
  let after: string | undefined = ''
  while (after !== undefined) {
    const page: PolicyList = await rpc('dledger.v1.Access/ListPolicies', { after }, signal)
    pages.push(page)
    after = page.more ? page.policies.at(-1)?.user : undefined
  }
  const policies = pages.flatMap((page) => page.policies)
  return {
    entries: policies.flatMap(({ user, entries }) => entries.map((entry) => ({ ...entry, user }))),
    coverage: (pages.find((page) => page.coverage?.missing.length) ?? pages[0])?.coverage,
  }
}
