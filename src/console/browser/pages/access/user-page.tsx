/** One user: its state, the operations of `dledger-cli user`, and its policy entries. */
import { Ban, Check, KeyRound, Pencil, Plus, ShieldCheck, Trash2 } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { displayResource } from '../../../../base/text/display-names.ts'
import type { AclEntry, UserSummary } from '../../../../rpc/generated/access-types.ts'
import {
  Button,
  Card,
  type Column,
  common,
  confirm,
  Empty,
  ErrorNotice,
  Facts,
  href,
  Loaded,
  matches,
  navigate,
  Page,
  SearchBox,
  Table,
  tableState,
  Text,
  Time,
  useAction,
  useRpc,
} from '../../kit/index.ts'
import { AuthOffNotice, StatusBadge, TypeBadge } from './badges.tsx'
import { change, CoverageNotice } from './changes.tsx'
import { deleteEntry, entryColumns, EntryDialog } from './entries.tsx'
import { t } from './strings.ts'
import { EditUserDialog, OwnUserNotice, RotateDialog } from './user-dialogs.tsx'

/** The route `#/access/NAME`. */
export function UserPage({ name }: { readonly name: string }): JSX.Element {
  const detail = useRpc('dledger.v1.Access/GetUser', { name, withAutoCreate: true })
  const [dialog, setDialog] = useState<'edit' | 'rotate' | undefined>(undefined)
  const enabling = useAction()
  const user = detail.data?.user ?? undefined
  const close = (): void => setDialog(undefined)
  const enable = (): Promise<boolean> =>
    enabling.run(() => change('dledger.v1.Access/UpdateUser', { name, enabled: true }, t.userUpdated(name)))
  return (
    <Page
      title={name}
      crumbs={[{ label: t.title, href: href(['access']) }]}
      badges={
        user && (
          <>
            <TypeBadge user={user} />
            <StatusBadge user={user} />
          </>
        )
      }
      actions={
        user && (
          <>
            <Button icon={Pencil} onClick={() => setDialog('edit')}>
              {common.edit}
            </Button>
            <Button icon={KeyRound} onClick={() => setDialog('rotate')}>
              {t.rotate}
            </Button>
            <Button
              icon={user.enabled ? Ban : Check}
              isBusy={enabling.isBusy}
              onClick={user.enabled ? () => disable(name) : enable}
            >
              {user.enabled ? t.disable : t.enable}
            </Button>
            <Button icon={Trash2} onClick={() => remove(name)}>
              {common.delete}
            </Button>
          </>
        )
      }
    >
      <AuthOffNotice />
      <ErrorNotice error={enabling.error} />
      <Loaded query={detail}>
        {({ entries, coverage }) =>
          user && (
            <>
              <CoverageNotice coverage={coverage} />
              <Card>
                <Facts
                  items={[
                    [t.user, <Text value={name} mono />],
                    [t.created, <Time ms={user.createdMs} />],
                    [t.updated, <Time ms={user.updatedMs} />],
                    [t.previousSecret, <PreviousSecret user={user} />],
                  ]}
                />
              </Card>
              <Policy user={user} entries={entries} />
            </>
          )
        }
      </Loaded>
      {user && dialog === 'edit' && <EditUserDialog user={user} onClose={close} />}
      {user && dialog === 'rotate' && <RotateDialog user={user} onClose={close} />}
    </Page>
  )
}

function PreviousSecret({ user }: { readonly user: UserSummary }): JSX.Element {
  if (!user.hasPreviousSecret) return <span class="muted">{common.none}</span>
  const { name, previousSecretExpiresMs } = user
  const retire = (): Promise<boolean> =>
    confirm({
      title: t.retireTitle(name),
      body: t.retireBody,
      confirmLabel: t.retire,
      action: () =>
        change('dledger.v1.Access/UpdateUser', { name, retirePreviousSecret: true }, t.userUpdated(name)),
    })
  return (
    <div class="row">
      {previousSecretExpiresMs === 0 ? (
        t.untilRetired
      ) : (
        <span>
          {t.validUntil} <Time ms={previousSecretExpiresMs} />
        </span>
      )}
      <Button size="small" onClick={retire}>
        {t.retire}
      </Button>
    </div>
  )
}

function Policy({
  user,
  entries,
}: {
  readonly user: UserSummary
  readonly entries: readonly AclEntry[]
}): JSX.Element {
  const [editing, setEditing] = useState<{ readonly entry?: AclEntry } | undefined>(undefined)
  const { search } = tableState()
  const isSuper = user.type === 'Super'
  const buttons: Column<AclEntry> = {
    key: 'buttons',
    title: '',
    align: 'right',
    render: (entry) => (
      <div class="row">
        <Button
          variant="ghost"
          size="small"
          icon={Pencil}
          label={t.editEntry(displayResource(entry.resource))}
          onClick={() => setEditing({ entry })}
        />
        <Button
          variant="ghost"
          size="small"
          icon={Trash2}
          label={t.deleteEntry(displayResource(entry.resource))}
          onClick={() => deleteEntry(user.name, entry)}
        />
      </div>
    ),
  }
  return (
    <Card
      title={t.policies}
      description={isSuper ? t.superHint : t.denyWins}
      actions={
        <>
          <SearchBox label={t.searchResources} />
          <Button variant="primary" icon={Plus} onClick={() => setEditing({})}>
            {t.addEntry}
          </Button>
        </>
      }
    >
      <Table
        label={t.policies}
        columns={[...entryColumns(), buttons]}
        rows={entries.filter((entry) => matches(search, displayResource(entry.resource)))}
        rowKey={(entry) => `${entry.decision} ${entry.resource}`}
        defaultSort="resource"
        empty={
          <Empty icon={ShieldCheck} title={t.noEntries}>
            {isSuper ? undefined : t.noEntriesHint}
          </Empty>
        }
      />
      {editing && (
        <EntryDialog
          user={user.name}
          entries={entries}
          edited={editing.entry}
          onClose={() => setEditing(undefined)}
        />
      )}
    </Card>
  )
}

function disable(name: string): Promise<boolean> {
  return confirm({
    title: t.disableTitle(name),
    body: (
      <div class="stack">
        <p>{t.disableBody}</p>
        <OwnUserNotice name={name} />
      </div>
    ),
    confirmLabel: t.disable,
    action: () => change('dledger.v1.Access/UpdateUser', { name, enabled: false }, t.userUpdated(name)),
  })
}

async function remove(name: string): Promise<void> {
  const isDeleted = await confirm({
    title: t.deleteTitle(name),
    body: (
      <div class="stack">
        <p>{t.deleteBody}</p>
        <OwnUserNotice name={name} />
      </div>
    ),
    confirmLabel: common.delete,
    typeToConfirm: name,
    action: () => change('dledger.v1.Access/DeleteUser', { name }, t.userDeleted(name)),
  })
  if (isDeleted) navigate(href(['access']))
}
