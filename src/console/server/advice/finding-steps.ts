/**
 * The advice of one finding as steps, with commands to copy. Advice that mixes harmless and destructive remedies is worded
 * here, a step for each. All other advice keeps the sentence of `status`. Pure.
 */
import { flagsText, type Option } from '../../../health/advice/next-step.ts'
import { adviceIn } from '../../../health/advice/table.ts'
import { shellWord } from '../../../base/text/shell-word.ts'
import { runbook, who, whoAll } from '../../../health/findings/declaration.ts'
import { type Finding, type FindingOf, sentencesOf, situationOf } from '../../../health/findings/finding.ts'
import { SITES_PAGE } from '../../../health/findings/group-declarations.ts'

export interface Step {
  /** `lossy`: the step can drop acknowledged messages. */
  readonly kind: 'safe' | 'irreversible' | 'lossy'
  /** In English. */
  readonly text: string
  /** To be run in this order. */
  readonly commands: readonly Command[]
  /** The section of the manual, unless the text names it. */
  readonly page?: string
}

export interface Command {
  readonly line: string
  /** Where to run the command, if not on the workstation. */
  readonly hosts?: readonly string[]
}

type Change = FindingOf<'member-absent' | 'member-problem' | 'member-refused'>

const ADDRESSES = '--peer HOST:PORT --client HOST:PORT'
const EXPORT = [
  'data export DATA_DIRECTORY --output lost.jsonl -e NEW_MEMBER',
  'produce --resend lost.jsonl --create -e NEW_MEMBER',
]

/** `all` has the findings of the same broker group. */
export function findingSteps(finding: Finding, all: readonly Finding[]): Step[] {
  if (finding.code === 'no-leader') return leaderSteps(finding, all)
  if (finding.code === 'switch-interrupted') return switchSteps(finding)
  if (finding.code === 'member-absent') return absenceSteps(finding, all)
  if (finding.code === 'member-problem') return problemSteps(finding)
  if (finding.code === 'member-refused') return refusalSteps(finding)
  if (finding.code === 'group-down') return groupDownSteps(finding)
  if (finding.code === 'former-topic-kept') {
    const text = `Only when the messages of the former topic "${finding.topic}" are consumed, delete them.`
    return [
      {
        kind: 'lossy',
        text,
        commands: cli(`topic delete ${shellWord(finding.topic)} --broker-groups ${finding.group}`),
      },
    ]
  }
  return quoted(finding, ...harmlessCommands(finding))
}

function harmlessCommands(finding: Finding): string[] {
  if (finding.code === 'epoch-superseded' || finding.code === 'member-superseded')
    return finding.hasSites ? [] : EXPORT
  if (finding.code === 'link-impaired') return ['doctor']
  if (finding.code === 'group-draining') return [`cluster drain ${finding.group}`]
  if (finding.code === 'forward-missing') return ['cluster sync']
  if (finding.code !== 'kept-quota-exceeded') return []
  return {
    topic: [`topic describe ${shellWord(finding.topic ?? 'TOPIC')}`],
    ledgers: ['ledger list'],
    mqtt: [],
  }[finding.owner]
}

function leaderSteps(finding: FindingOf<'no-leader'>, all: readonly Finding[]): Step[] {
  const { remedy, needed, running, voters, standbys } = finding
  if (remedy === 'use-successor') return quoted(finding, ...EXPORT)
  if (remedy === 'clear-doubt') return doubtSteps(finding)
  if (remedy !== 'start-members' && remedy !== 'start-active-site') return quoted(finding)
  const absent = all.flatMap((one) =>
    one.code === 'member-absent' && one.remedy === 'start-member' ? who(one) : [],
  )
  const start =
    remedy === 'start-members'
      ? `Start at least ${needed - running} more of the ${voters} members, or restore the network to them: an election needs ${needed}.`
      : 'Start the members of the active site, or restore the network to them.'
  const text = absent.length === 0 ? start : `${start} No answer comes from ${absent.join(' or ')}.`
  const page =
    remedy === 'start-members' && standbys === undefined ? runbook('no-leader') : `${SITES_PAGE}#failing-over`
  return [
    { kind: 'safe', text, commands: [] },
    ...optionsOf(finding).map((option) => optionStep(option, 'continue without them.', page)),
  ]
}

function doubtSteps({
  absentIds = [],
  absentEndpoints = [],
  doubtIds = [],
  doubtEndpoints = [],
}: FindingOf<'no-leader'>): Step[] {
  return [
    {
      kind: 'safe',
      text: `Bring back ${whoAll(absentIds, absentEndpoints)}: a vote in doubt counts only when all members vote.`,
      commands: [],
    },
    {
      kind: 'lossy',
      text: `Only if that member is lost, or keeps logging "repair waits for a peer that has the record", stop ${whoAll(doubtIds, doubtEndpoints)} and clear the doubt there. The command first reports what may be lost.`,
      commands: cli('member clear-doubt -c FILE'),
      page: 'docs/operating/recovery.md',
    },
  ]
}

function switchSteps(finding: FindingOf<'switch-interrupted'>): Step[] {
  const { remedy, fromSite, toSite, fromEndpoints } = finding
  if (remedy === 'wait') return quoted(finding)
  if (remedy === 'ask-former-site') return quoted(finding, `status -e ${shellWord(fromEndpoints.join(','))}`)
  const cost =
    remedy === 'fail-over-to-target'
      ? `That loses no acknowledged message. Do not fail over to ${fromSite}: ${toSite} may already accept messages.`
      : `What the groups that are still active at ${fromSite} have accepted since the cut is then missing until "site return". This group cannot fail over alone, because it must rejoin them.`
  return [
    {
      kind: 'safe',
      text: 'Restore the link and start any stopped members: the switch then ends by itself.',
      commands: [],
    },
    ...optionsOf(finding)
      .filter(({ condition }) => condition !== undefined)
      .map((option) =>
        optionStep(option, `fail over at ${toSite}. ${cost}`, `${SITES_PAGE}#an-interrupted-switch`),
      ),
  ]
}

function absenceSteps(finding: FindingOf<'member-absent'>, all: readonly Finding[]): Step[] {
  const { remedy, memberId, occupantId, hasQuorum } = finding
  if (remedy === 'start-standby') return quoted(finding, 'site return conf')
  if (remedy === 'replace-by-occupant' && hasQuorum)
    return [
      replacement(
        finding,
        `Only if member ${occupantId} is to take the place of member ${memberId}, replace that member.`,
      ),
    ]
  if (remedy !== 'start-member') return quoted(finding)
  // The step of that finding names the absent members.
  if (
    all.some(
      (one) =>
        one.code === 'no-leader' && (one.remedy === 'start-members' || one.remedy === 'start-active-site'),
    )
  )
    return []
  const start: Step = {
    kind: 'safe',
    text: `Start ${who(finding)}, or restore the network to it. It catches up automatically.`,
    commands: [],
  }
  if (!hasQuorum) return [start]
  return [
    start,
    {
      kind: 'safe',
      text: `If member ${memberId} already runs at a new address, record that address.`,
      commands: cli(`member update ${memberId}${groupFlag(finding)} ${ADDRESSES}`),
    },
    lostDirectory(finding),
  ]
}

function problemSteps(finding: FindingOf<'member-problem'>): Step[] {
  if (finding.remedy === 'restore-data-directory') return refusalSteps(finding)
  if (finding.remedy !== 'resend-lost-messages' || !finding.hasQuorum) return quoted(finding)
  return [
    {
      kind: 'safe',
      text: `Do not delete the data of ${who(finding)}. Stop the member, and send the lost messages again from its host. The last two commands need --endpoints and your credentials.`,
      commands: cli(
        'data set-aside -c CONFIG',
        'data export COPY --output lost.jsonl',
        'produce --resend lost.jsonl --create',
      ),
      page: 'docs/operating/disks.md#diverged-histories',
    },
    replacement(
      finding,
      `When its messages are sent again, start a new member in place of member ${finding.memberId}.`,
    ),
  ]
}

function refusalSteps(member: Change): Step[] {
  if (!member.hasQuorum) return quoted(member)
  const text = `Stop ${who(member)}, and start it with its own, most recent data directory.`
  return [{ kind: 'safe', text, commands: [] }, lostDirectory(member)]
}

function groupDownSteps({ group }: FindingOf<'group-down'>): Step[] {
  const page = runbook('broker-group-down')
  return [
    {
      kind: 'safe',
      text: `If group ${group} was restored from a backup, let it rejoin. Name one member of each group.`,
      commands: cli('cluster join -e MEMBERS'),
      page,
    },
    {
      kind: 'lossy',
      text: `Only if group ${group} is lost for good, remove it.`,
      commands: cli(`cluster remove ${group} --force --accept-data-loss`),
      page,
    },
  ]
}

function lostDirectory(member: Change): Step {
  return replacement(
    member,
    `Only if the data directory of member ${member.memberId} is lost, start a new member in its place.`,
  )
}

function replacement(member: Change, text: string): Step {
  const commands = cli(`member replace ${member.memberId}${groupFlag(member)} ${ADDRESSES}`)
  return { kind: 'irreversible', text, commands, page: runbook('lost-data-directory') }
}

/** The sentence of `status` as one step, with the commands of its row in the table of advice that lose no data. */
function quoted(finding: Finding, ...more: string[]): Step[] {
  const { advice = '' } = sentencesOf(finding)
  const commands = optionsOf(finding).flatMap((option) => (option.losesData ? [] : commandsOf(option)))
  return advice === '' ? [] : [{ kind: 'safe', text: advice, commands: [...commands, ...cli(...more)] }]
}

function optionsOf(finding: Finding): readonly Option[] {
  return adviceIn(situationOf(finding) ?? {})?.options ?? []
}

function optionStep(option: Option, action: string, page: string): Step {
  const text = `Only if ${option.condition}, ${action}`
  return { kind: option.losesData ? 'lossy' : 'irreversible', text, commands: commandsOf(option), page }
}

function commandsOf({ steps }: Option): Command[] {
  return steps.flatMap((step) => {
    if (step.type !== 'run') return []
    const { program, command, operands, flags, hosts } = step
    const line = [program, command, ...operands.map(shellWord), flagsText(flags)].join(' ').trimEnd()
    return { line, ...(hosts && { hosts }) }
  })
}

function cli(...commands: string[]): Command[] {
  return commands.map((command) => ({ line: `dledger-cli ${command}` }))
}

function groupFlag({ brokerGroup }: Change): string {
  return brokerGroup === undefined ? '' : ` --broker-group ${brokerGroup}`
}
