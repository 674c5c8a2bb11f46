/** A model of the hosts of one group: members 1 to 3 vote at east, and 4 to 6 are standbys at west. Entry N is message N. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { assert, onTestFinished } from 'vitest'
import type { SiteMember, SiteMembers } from '../../../src/ops/sites/site-members.ts'
import { lostAfter, SURVIVOR } from '../../../src/ops/sites/survivor.ts'
import { FAILOVER_HISTORY, type Failover } from '../../../src/dledger/membership/failover-history.ts'
import { divergenceOf } from '../../../src/dledger/membership/divergence.ts'
import { MEMBER_SURVEY, type MemberSurvey } from '../../../src/dledger/membership/member-survey.ts'

const IDS = [1, 2, 3, 4, 5, 6]
const MEMBERS = IDS.map((id) => ({
  id,
  peer: `h${id}:1`,
  client: `h${id}:2`,
  folderId: '',
  replaces: 0,
  ...(id <= 3 ? { goal: 'none', site: 'east' } : { goal: 'standby', site: 'west' }),
}))

export class TwoSites implements SiteMembers {
  readonly members: readonly Host[]
  readonly lines: string[] = []
  leaderSite: string | undefined
  /** No leader answers before this time. */
  electionEndMs = 0
  #nowMs = 0
  /** Every timer fires at once. */
  readonly clock: SiteMembers['clock'] = {
    mono: () => this.#nowMs,
    wall: () => Date.UTC(2027, 0, 1) + this.#nowMs,
    timer: (ms, run) => {
      this.#nowMs += ms
      run()
      return () => undefined
    },
  }

  /** Takes the last index of each member. */
  constructor(east: readonly number[], west: readonly number[]) {
    this.members = [...east, ...west].map((lastIndex, at) => new Host(at + 1, lastIndex))
  }

  readonly leaderSites = async (): Promise<Map<string, string>> =>
    new Map(this.leaderSite === undefined || this.#nowMs < this.electionEndMs ? [] : [['g', this.leaderSite]])
  readonly answers: SiteMembers['answers'] = async () =>
    this.members.map(({ group, site, isRunning, failing, survey }) => ({
      group,
      site,
      clusterId: isRunning && failing !== 'all' ? survey.clusterId : undefined,
    }))
  readonly report = (line: string): void => void this.lines.push(line)

  /** The members that have followed a failover. */
  get moved(): number[] {
    return this.members.filter(({ failovers }) => failovers.length > 0).map(({ id }) => id)
  }

  get stopped(): number[] {
    return this.members.filter(({ isRunning }) => !isRunning).map(({ id }) => id)
  }

  /** Makes a step, or "all" steps, fail on these members, and repairs the other members. */
  fail(step: string, ids: readonly number[]): void {
    for (const member of this.members) member.failing = ids.includes(member.id) ? step : undefined
  }

  repair(): void {
    this.fail('all', [])
  }
}

class Host implements SiteMember {
  readonly group = 'g'
  id: number
  isEmpty = false
  /** A member that joined after its cluster's failover has no history. */
  hasHistory = true
  /** Replaces fields of the survey. */
  surveyed: Partial<MemberSurvey> = {}
  readonly host: string
  readonly site: string
  isRunning = true
  failing: string | undefined
  failovers: readonly Failover[] = []
  #lastIndex: number

  constructor(id: number, lastIndex: number) {
    this.id = id
    this.host = `h${id}`
    this.site = id <= 3 ? 'east' : 'west'
    this.#lastIndex = lastIndex
  }

  get survey(): MemberSurvey {
    const last = this.failovers.at(-1)
    const details = last?.details ?? { highestId: 6, members: MEMBERS }
    const voters = details.members.filter(({ goal }) => goal === 'none').map(({ id }) => id)
    return MEMBER_SURVEY.parse({
      id: this.id,
      clusterId: last?.clusterId ?? 'prod',
      term: last?.term ?? 1,
      log: { runs: [{ first: 1, term: 1 }], lastIndex: this.#lastIndex },
      startPosition: 0,
      appliedIndex: this.#lastIndex,
      quorums: last === undefined || last.sourceId === this.id ? [voters] : [],
      details,
      failovers: this.hasHistory ? this.failovers : [],
      ...this.surveyed,
    })
  }

  /** As a crash in the middle of `follow` does. */
  truncateTo(lastIndex: number): void {
    this.#lastIndex = lastIndex
  }

  append(count: number): void {
    this.#lastIndex += count
  }

  async stop(): Promise<void> {
    this.#attempt('stop')
    this.isRunning = false
  }

  async start(): Promise<void> {
    this.#attempt('start')
    this.isRunning = true
  }

  readonly run: SiteMember['run'] = async (words, { input = '', output } = {}) => {
    const step = words[words[0] === 'data' ? 1 : 2]
    this.#attempt(step)
    if (this.isEmpty) throw new Error('the directory contains no member data')
    assert(step === 'history' || !this.isRunning, `${step} needs a stopped member`)
    if (step === 'history' || step === 'survey') return JSON.stringify({ ...this.survey, version: 1 })
    if (step === 'set-aside') this.isEmpty = true
    else if (step === 'follow') {
      const { failovers } = FAILOVER_HISTORY.parse(JSON.parse(input))
      this.#lastIndex = (
        divergenceOf(this.survey, failovers) ?? assert.fail('the member is not superseded')
      ).commonIndex
      this.failovers = failovers
    } else {
      const after = lostAfter(this.survey, SURVIVOR.parse(JSON.parse(input))) ?? 0
      for (let index = after + 1; index <= this.#lastIndex; index++) output?.write(`${index}\n`)
      output?.end(`${JSON.stringify({ messages: this.#lastIndex - after, warnings: [] })}\n`)
    }
    return ''
  }

  #attempt(step: string): void {
    if (this.failing === step || this.failing === 'all') throw new Error(`${step} failed on ${this.host}`)
  }
}

export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-site-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}
