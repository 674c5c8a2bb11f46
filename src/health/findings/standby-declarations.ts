/** The findings about the recovery point of a standby site. */
import { declared, MEMBER, NUMBER, optional, runbook, TEXT, who } from './declaration.ts'

const LAG_ADVICE = `check the standbys' disks and the link between the sites (${runbook('standby-behind')})`

export const STANDBY_DECLARATIONS = {
  'site-without-leader': declared({
    meaning:
      "Without the leader, a site's recovery point is unknown. `logTimeMs` is the time of its last entry, or 0.",
    fields: { site: TEXT, logTimeMs: NUMBER },
    text: ({ site, logTimeMs }) =>
      `the recovery point of site ${site} is unknown without the leader${logTimeMs === 0 ? '' : `; the site has the log up to ${new Date(logTimeMs).toISOString()}`}`,
  }),
  'site-absent': declared({
    meaning: 'The members of a site are absent, or have not caught up with the retained log.',
    fields: { site: TEXT },
    text: ({ site }) =>
      `the recovery point of site ${site} is unknown: its members are absent, or have not caught up with the retained log`,
    advice: () => LAG_ADVICE,
  }),
  'site-behind': declared({
    meaning: 'The recovery point of a site exceeds the objective.',
    fields: { site: TEXT, recoveryPointMs: NUMBER, objectiveMs: NUMBER },
    text: ({ site, recoveryPointMs, objectiveMs }) =>
      `the recovery point of site ${site} is ${secondsText(recoveryPointMs)}, above the objective of ${secondsText(objectiveMs)} (standby.recoveryPointMsMax)`,
    advice: () => LAG_ADVICE,
  }),
  'standby-behind': declared({
    meaning: 'One standby exceeds the objective. `behindMs` is absent while it catches up.',
    fields: { ...MEMBER, behindMs: optional(NUMBER) },
    text: ({ behindMs, ...member }) =>
      `${who(member)} is ${behindMs === undefined ? 'catching up' : `${secondsText(behindMs)} behind`}`,
    advice: () => LAG_ADVICE,
  }),
}

export function secondsText(ms: number): string {
  return `${Math.ceil(ms / 100) / 10} s`
}
