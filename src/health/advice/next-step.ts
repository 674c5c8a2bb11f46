/**
 * Advice as data, and its sentences. The types appear in the output of `--json`: add, but never rename. Pure.
 *
 * Error messages, `--json` and the runbook derive from this data. The simulated operator executes it, so the simulator
 * tests the advice that users get.
 */
import { unreachable } from '../../base/assert.ts'
import { shellWord } from '../../base/text/shell-word.ts'

/** By name without the dashes. */
export type Flags = Readonly<Record<string, string | true>>

export interface Advice {
  /** The row of the table. */
  readonly code: string
  /** Alternatives, the usual one first. */
  readonly options: readonly Option[]
}

export interface Option {
  /** What the operator must know to be true, because no command can observe it. */
  readonly condition?: string
  /** The option drops acknowledged messages. Its command asks for consent. */
  readonly losesData?: true
  readonly steps: readonly Step[]
}

export type Step = Run | Repeat | Repair | Edit

/** A command, on the workstation unless it has `hosts`. An operand or a value in capitals is for the operator to fill in. */
export interface Run {
  readonly type: 'run'
  readonly program: 'dledger' | 'dledger-cli' | 'systemctl'
  readonly command: string
  readonly operands: readonly string[]
  readonly flags: Flags
  readonly hosts?: readonly string[]
}

/** The command that has printed the advice, with other flags. */
export interface Repeat {
  readonly type: 'repeat'
  readonly add: Flags
  readonly omit: readonly string[]
}

export interface Repair {
  readonly type: 'repair'
  readonly what: 'power' | 'link' | 'mount' | 'access' | 'shutdown' | 'address' | 'space' | 'cause'
  readonly hosts: readonly string[]
}

/** A change of `deployment.yaml`. Hosts that are removed without others to add are replaced by new ones. */
export interface Edit {
  readonly type: 'edit'
  readonly what: 'hosts' | 'groups' | 'sites' | 'undo'
  readonly remove: readonly string[]
  readonly add: readonly string[]
}

/** The words with which the user starts the two programs. */
export interface Programs {
  readonly cli: string
  readonly server?: string
}

/** One clause for each option, such as `if the host is lost, replace a in deployment.yaml, and repeat the command`. */
export function optionTexts(options: readonly Option[], programs: Programs): string[] {
  return options.map(({ condition, losesData, steps }) => {
    const [only, second] = steps
    const isFlagOnly = only?.type === 'repeat' && second === undefined && only.omit.length === 0
    const texts =
      isFlagOnly && Object.keys(only.add).length > 0
        ? [`add ${flagsText(only.add)}`]
        : steps.map((step) => stepText(step, programs))
    const last = texts.length > 1 ? [`and ${texts.pop()}`] : []
    const lead = [
      ...(condition === undefined ? [] : [`if ${condition}`]),
      ...(losesData ? ['at the risk of losing messages'] : []),
    ]
    return [...lead, ...texts, ...last].join(', ')
  })
}

export function flagsText(flags: Flags): string {
  return Object.entries(flags)
    .map(([name, value]) => (value === true ? `--${name}` : `--${name} ${shellWord(value)}`))
    .join(' ')
}

function stepText(step: Step, programs: Programs): string {
  switch (step.type) {
    case 'run': {
      const { program, command, operands, flags, hosts } = step
      const local = { dledger: programs.server, 'dledger-cli': programs.cli, systemctl: undefined }[program]
      const words = [
        (hosts === undefined && local) || program,
        command,
        ...(program === 'systemctl' ? operands : operands.map(shellWord)),
      ]
      const line = `${words.join(' ')} ${flagsText(flags)}`.trimEnd()
      return `run "${line}"${hosts === undefined ? '' : ` on ${hosts.join(', ')}`}`
    }
    case 'repeat': {
      const added = Object.keys(step.add).length === 0 ? '' : ` with ${flagsText(step.add)}`
      const omitted = step.omit.map((name) => ` without --${name}`).join(' and')
      return `repeat the command${added}${omitted}`
    }
    case 'repair':
      return repairText(step)
    case 'edit':
      return `${editText(step)} deployment.yaml`
    default:
      return unreachable(step)
  }
}

function repairText({ what, hosts }: Repair): string {
  const names = hosts.join(', ')
  return {
    power: `bring back ${names}`,
    link: 'restore the network between the members',
    mount: `mount the data disk of ${names} and keep it in /etc/fstab`,
    access: `correct the access to ${names}`,
    shutdown: `shut down ${names}`,
    address: `change the address of ${names} by hand (docs/operating/operations.md#changing-addresses)`,
    space: `free disk space on ${names}`,
    cause: 'fix the cause',
  }[what]
}

function editText({ what, remove, add }: Edit): string {
  const [removed, added] = [remove.join(', '), add.join(', ')]
  if (what === 'undo') return 'undo the edit of'
  if (remove.length === 0) return `add ${added} to`
  if (add.length > 0) return `put ${added} in place of ${removed} in`
  return what === 'hosts' ? `put new names in place of ${removed} in` : `take ${removed} out of`
}
