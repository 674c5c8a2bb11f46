/** Joins the sentences of a member's status with their codes. Pure. */
import {
  type Coded,
  codeOf,
  type Problem,
  type ProblemCode,
  problemCodeOf,
} from '../../../base/health/problems.ts'
import type {
  MemberStatus,
  NameServerFailure,
  PeerStatus,
  SentenceCode,
  StatusCodes,
} from '../../../rpc/generated/admin-types.ts'

/** The lists of sentences that `MemberStatus.codes` describes. */
export type SentenceList = keyof StatusCodes

export function problemsIn(status: MemberStatus | undefined, list: SentenceList = 'problems'): Problem[] {
  return (status?.[list] ?? []).map((text, index) => ({ ...codedOf(status?.codes?.[list][index]), text }))
}

export function hasProblem(status: MemberStatus | undefined, code: ProblemCode): boolean {
  return problemsIn(status).some((problem) => problem.code === code)
}

/** The fields of a status that carry these problems: the reverse of `problemsIn`. */
export function sentenceFields(
  lists: Readonly<Record<SentenceList, readonly Problem[]>>,
): Required<Pick<MemberStatus, SentenceList | 'codes'>> {
  const texts = (list: SentenceList): string[] => lists[list].map(({ text }) => text)
  const codes = (list: SentenceList): Coded[] => lists[list].map(codeOf)
  return {
    problems: texts('problems'),
    warnings: texts('warnings'),
    securityNotes: texts('securityNotes'),
    codes: {
      problems: codes('problems'),
      warnings: codes('warnings'),
      securityNotes: codes('securityNotes'),
    },
  }
}

/** Why a member and its peer refuse each other; `undefined` if they do not. */
export function refusalIn({ refusal: text, refusalCode }: PeerStatus): Problem | undefined {
  if (text === '') return undefined
  return { ...codedOf(refusalCode), text }
}

export function registrationCodeOf({ code = 'other' }: NameServerFailure): ProblemCode {
  return problemCodeOf(code)
}

function codedOf(sent: SentenceCode | undefined): Coded {
  return { ...sent, code: problemCodeOf(sent?.code ?? 'other') }
}
