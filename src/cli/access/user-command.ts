/** `user create|list|describe|update|enable|disable|rotate|retire-secret|delete`. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { SECRET_GRACE_MS_MAX } from '../../base/access/access-limits.ts'
import { parseDurationMs } from '../../base/text/human-input.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { UpdateUserRequest } from '../../rpc/generated/access-types.ts'
import { callAccess, changeAccess, userName } from '../clients/access-client.ts'
import { type SecretOptions, withNewSecret } from '../input/new-secret.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { usersText, userText } from '../output/access-tables.ts'
import { durationText } from '../../ops/format.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'

const EXAMPLES = `Examples:
  dledger-cli user create billing                    create a user and show its generated secret key once
  dledger-cli user create ops --super --save ops.yaml   create a super user and write its profile
  dledger-cli user rotate billing --grace 24h        issue a new secret key; the old one works for a day
  dledger-cli user retire-secret billing             end the old secret key now
  dledger-cli user disable billing                   lock the user out, and keep its policy
`

interface CreateOptions extends CommonOptions, SecretOptions {
  readonly type: string
  readonly super?: true
  readonly disabled?: true
}

interface RotateOptions extends CommonOptions, SecretOptions {
  readonly grace?: number
}

/** Adds the command with its verbs. */
export function addUserCommand(program: Command): void {
  const user = program.command('user').description('manage users and their secret keys')
  user.addHelpText('before', EXAMPLES)
  const verb = (name: string, description: string): Command =>
    withCommonOptions(user.command(name))
      .description(description)
      .argument('<NAME>', 'user name, which is also the access key', userName)
  withSecretOptions(verb('create', 'create a user'))
    .addOption(typeOption().default('Normal'))
    .addOption(new Option('--super', 'the same as --type Super').conflicts('type'))
    .option('--disabled', 'create the user disabled')
    .action(create)
  withCommonOptions(user.command('list')).description('list users').action(list)
  verb('describe', 'show a user and its policy').alias('get').action(describe)
  verb('update', 'promote or demote a user')
    .addOption(typeOption().makeOptionMandatory())
    .action((name: string, options: CommonOptions & { readonly type: string }) =>
      update(options, { name, type: options.type }, `User "${name}" is now of type ${options.type}.`),
    )
  verb('enable', 'let a disabled user in again').action((name: string, options: CommonOptions) =>
    update(options, { name, enabled: true }, `Enabled user "${name}".`),
  )
  verb('disable', 'lock a user out and end its open streams').action((name: string, options: CommonOptions) =>
    update(options, { name, enabled: false }, `Disabled user "${name}".`),
  )
  withSecretOptions(verb('rotate', 'replace the secret key of a user'))
    .option(
      '--grace <DURATION>',
      'how long the previous secret key stays valid, such as 24h; 0 ends it at once (default: until it is retired)',
      graceMs,
    )
    .action(rotate)
  verb('retire-secret', 'end the previous secret key of a user').action(
    (name: string, options: CommonOptions) =>
      update(
        options,
        { name, retirePreviousSecret: true },
        `Only the current secret key of user "${name}" is valid.`,
      ),
  )
  verb('delete', 'delete a user and its policy').action(remove)
}

function typeOption(): Option {
  const help = 'a Super user may do everything, a Normal one what its policy allows'
  return new Option('--type <TYPE>', help).choices(['Normal', 'Super'])
}

function withSecretOptions(command: Command): Command {
  return command
    .option(
      '--secret-file <FILE>',
      'read the secret key from a file, or from standard input for - (default: generate one)',
    )
    .option(
      '--save <FILE>',
      'write the credentials to a new file for --profile, instead of showing the secret key',
    )
}

function graceMs(text: string): number {
  const ms = text === '0' ? 0 : parseDurationMs(text)
  if (ms !== undefined && ms <= SECRET_GRACE_MS_MAX) return Math.ceil(ms)
  throw new InvalidArgumentError('give 0, or a duration of at most 366d, such as 30m or 24h.')
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const type = options.super === true ? 'Super' : options.type
  const disabled = options.disabled === true
  const { result, secretKey } = await withNewSecret(name, options, (secret) =>
    changeAccess(options, 'CreateUser', { name, type, disabled, secretKey: secret }),
  )
  if (options.json === true) {
    return say(JSON.stringify({ created: name, type, accessKey: name, secretKey, ...result }))
  }
  say(`Created ${disabled ? 'disabled ' : ''}${type.toLowerCase()} user "${name}".`)
  showSecret(name, secretKey, options)
  if (type === 'Normal') note(`To grant access: ${cliCommand()} acl set ${name} Topic:NAME --actions Pub,Sub`)
}

async function rotate(name: string, options: RotateOptions): Promise<void> {
  const { grace } = options
  const { result, secretKey } = await withNewSecret(name, options, (secret) =>
    changeAccess(options, 'UpdateUser', {
      name,
      secretKey: secret,
      ...(grace !== undefined && { graceMs: grace }),
    }),
  )
  if (options.json === true) {
    return say(
      JSON.stringify({ rotated: name, accessKey: name, secretKey, graceMs: grace ?? null, ...result }),
    )
  }
  say(`Rotated the secret key of user "${name}".`)
  showSecret(name, secretKey, options)
  if (grace === undefined)
    say(`The previous one stays valid until: ${cliCommand()} user retire-secret ${name}`)
  else say(`The previous one is ${grace === 0 ? 'no longer valid' : `valid for ${durationText(grace)}`}.`)
}

function showSecret(name: string, secretKey: string | undefined, { save }: SecretOptions): void {
  if (save !== undefined) say(`Saved the credentials in ${save}.`)
  if (secretKey === undefined) return
  say(`accessKey: ${name}\nsecretKey: ${secretKey}`)
  note('Store the secret key now: it cannot be shown again.')
}

async function update(
  options: CommonOptions,
  request: Draft<UpdateUserRequest>,
  text: string,
): Promise<void> {
  const result = await changeAccess(options, 'UpdateUser', request)
  say(options.json === true ? JSON.stringify({ updated: request.name, ...result }) : text)
}

async function remove(name: string, options: CommonOptions): Promise<void> {
  const result = await changeAccess(options, 'DeleteUser', { name })
  say(options.json === true ? JSON.stringify({ deleted: name, ...result }) : `Deleted user "${name}".`)
}

async function list(options: CommonOptions): Promise<void> {
  const { users } = await callAccess(options, 'ListUsers', {})
  say(options.json === true ? JSON.stringify({ users }) : usersText(users))
}

async function describe(name: string, options: CommonOptions): Promise<void> {
  const detail = await callAccess(options, 'GetUser', { name, withAutoCreate: true })
  say(options.json === true ? JSON.stringify({ ...detail, origins: undefined }) : userText(detail))
}
