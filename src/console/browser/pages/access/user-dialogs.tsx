/**
 * The forms that create a user, change its type and rotate its secret key. A new secret key is shown before it is sent,
 * so it is not lost when the outcome is unknown or the change ends the user's own session.
 */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { UserSummary } from '../../../../rpc/generated/access-types.ts'
import {
  Checkbox,
  common,
  CopyButton,
  FormDialog,
  href,
  navigate,
  Notice,
  SelectField,
  session,
  TextField,
} from '../../kit/index.ts'
import { change } from './changes.tsx'
import { generateSecret, parseGraceMs } from './inputs.ts'
import { t } from './strings.ts'

interface UserDialogProps {
  readonly user: UserSummary
  readonly onClose: () => void
}

/** Goes to the new user's page, where its policy is set. */
export function CreateUserDialog(props: {
  readonly isFirst: boolean
  readonly onClose: () => void
}): JSX.Element {
  const [name, setName] = useState('')
  const [secretKey, setSecretKey] = useState(generateSecret)
  const [type, setType] = useState(props.isFirst ? 'Super' : 'Normal')
  const [isEnabled, setEnabled] = useState(true)
  const submit = async (): Promise<void> => {
    const request = { name: name.trim(), secretKey, type, disabled: !isEnabled }
    await change('dledger.v1.Access/CreateUser', request, t.userCreated(request.name))
    navigate(href(['access', request.name]))
  }
  return (
    <FormDialog title={t.createUser} submitLabel={common.create} onSubmit={submit} onClose={props.onClose}>
      <TextField label={common.name} hint={t.nameHint} value={name} onChange={setName} required />
      <SecretField value={secretKey} onChange={setSecretKey} />
      <TypeField value={type} onChange={setType} hint={props.isFirst ? t.firstUserHint : t.typeHint} />
      <Checkbox label={t.enabled} value={isEnabled} onChange={setEnabled} />
    </FormDialog>
  )
}

/** Promotes or demotes a user. */
export function EditUserDialog({ user, onClose }: UserDialogProps): JSX.Element {
  const [type, setType] = useState(user.type)
  const submit = (): Promise<void> =>
    change('dledger.v1.Access/UpdateUser', { name: user.name, type }, t.userUpdated(user.name))
  return (
    <FormDialog
      title={t.editUser(user.name)}
      submitLabel={common.save}
      canSubmit={type !== user.type}
      onSubmit={submit}
      onClose={onClose}
    >
      <TypeField value={type} onChange={setType} hint={t.typeHint} />
      <OwnUserNotice name={user.name} />
    </FormDialog>
  )
}

/** Replaces the secret key, with the grace periods of `dledger-cli user rotate`. */
export function RotateDialog({ user, onClose }: UserDialogProps): JSX.Element {
  const [secretKey, setSecretKey] = useState(generateSecret)
  const [previous, setPrevious] = useState<'kept' | 'limited' | 'ended'>('kept')
  const [grace, setGrace] = useState('24h')
  const submit = (): Promise<void> => {
    const graceMs = previous === 'kept' ? undefined : previous === 'ended' ? 0 : parseGraceMs(grace)
    return change(
      'dledger.v1.Access/UpdateUser',
      { name: user.name, secretKey, graceMs },
      t.userUpdated(user.name),
    )
  }
  return (
    <FormDialog
      title={t.rotateTitle(user.name)}
      submitLabel={t.rotate}
      isDestructive={previous === 'ended'}
      onSubmit={submit}
      onClose={onClose}
    >
      <SecretField value={secretKey} onChange={setSecretKey} />
      <SelectField
        label={t.previousSecret}
        value={previous}
        onChange={setPrevious}
        options={[
          { value: 'kept', label: t.untilRetired },
          { value: 'limited', label: t.forDuration },
          { value: 'ended', label: t.endsNow },
        ]}
      />
      {previous === 'limited' && <TextField label={t.grace} value={grace} onChange={setGrace} required />}
      <OwnUserNotice name={user.name} />
    </FormDialog>
  )
}

/** Warns a user who is about to change their own account. */
export function OwnUserNotice(props: { readonly name: string }): JSX.Element | null {
  return session.value?.user === props.name ? <Notice tone="warn">{t.ownUser}</Notice> : null
}

function SecretField(props: {
  readonly value: string
  readonly onChange: (value: string) => void
}): JSX.Element {
  return (
    <div class="access-secret">
      <TextField label={t.secretKey} hint={t.secretHint} {...props} mono required />
      <CopyButton value={props.value} label={t.copySecret} />
    </div>
  )
}

function TypeField(props: {
  readonly value: string
  readonly onChange: (value: string) => void
  readonly hint: string
}): JSX.Element {
  return (
    <SelectField
      label={t.type}
      options={[
        { value: 'Normal', label: t.normal },
        { value: 'Super', label: t.super },
      ]}
      {...props}
    />
  )
}
