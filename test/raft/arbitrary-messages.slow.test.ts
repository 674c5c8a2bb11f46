/** A peer's message is input: whatever it says, the core neither throws nor gives up a committed entry. */
import { expect, test } from 'vitest'
import { logIndex, nodeId, term } from '../../src/base/brand.ts'
import { Prng } from '../../src/base/prng.ts'
import type { Configuration, InMessage, Input, RaftStatus } from '../../src/raft/index.ts'
import {
  append,
  configurationEntry,
  matched,
  members,
  preVote,
  preVoteReply,
  rejected,
  solo,
  vote,
  voteReply,
} from './solo.ts'

const FIRST_SEED = Number(process.env['PROPERTY_SEED'] ?? 1)
const RUNS = Number(process.env['FUZZ_REQUESTS'] ?? 25_000) / 25

test('no sequence of messages breaks an invariant or truncates a committed entry', () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed++)
    expect(() => run(new Prng(seed)), `seed ${seed}`).not.toThrow()
})

function run(prng: Prng): void {
  const node = solo(
    prng.pick([
      {},
      { log: [1, 1, 2], term: 2, applied: 2 },
      { base: [3, 2] as const, log: [2, 3], term: 3, applied: 3 },
    ]),
  )
  if (prng.chance(0.5)) node.lead()
  for (let step = 0; step < 40; step++) {
    const { status } = node
    const inputs = Array.from({ length: prng.below(4, 1) }, () => inputFor(status, prng))
    const { write, applyTo } = node.step(...inputs)
    if ((write?.truncateFrom ?? Infinity) <= status.commitIndex)
      throw new Error('a committed entry was truncated')
    if (prng.chance(0.1)) node.step({ type: 'forget', index: applyTo })
    if (prng.chance(0.5)) node.persist()
    if (prng.chance(0.05)) node.campaign()
  }
}

function inputFor(status: RaftStatus, prng: Prng): Input {
  const peer = nodeId(prng.below(5, 1))
  if (prng.chance(0.8)) return { type: 'message', from: peer, message: messageFor(status, prng) }
  return prng.pick<Input>([
    { type: 'tick' },
    { type: 'propose', payloads: [{ size: 100 }] },
    { type: 'unreachable', peer },
    {
      type: 'snapshotReported',
      peer,
      index: logIndex(prng.below(status.lastIndex + 3)),
      ok: prng.chance(0.5),
    },
  ])
}

/** Most values are near the node's own, where the branches are. */
function messageFor(status: RaftStatus, prng: Prng): InMessage {
  const index = (): number => prng.below(status.lastIndex + 3)
  const anyTerm = (): number => prng.below(Math.min(status.term, 100) + 2)
  const ids = (): number[] => [1, 2, 3, 4].filter(() => prng.chance(0.4))
  const configuration = (): Configuration => members(ids(), prng.pick([[], ids()]), prng.pick([[], ids()]))
  const own = prng.chance(0.005) ? Number.MAX_SAFE_INTEGER : prng.chance(0.7) ? status.term : anyTerm()
  const anyAppend = (): InMessage => {
    const terms = Array.from({ length: prng.below(5, 1) }, anyTerm).sort((a, b) => a - b)
    const plain = append({
      term: own,
      prev: [index(), terms[0] ?? 0],
      terms: terms.slice(1),
      commit: index(),
    })
    const entries = plain.entries.map((one) =>
      prng.chance(0.2) ? configurationEntry(one.index, one.term, configuration()) : one,
    )
    return { ...plain, entries }
  }
  return prng.pick<() => InMessage>([
    anyAppend,
    anyAppend,
    () => matched(own, index(), prng.below(3)),
    () => rejected(own, index(), [index(), anyTerm()], prng.below(3)),
    () => vote(own, index(), anyTerm(), prng.chance(0.5)),
    () => preVote(own, index(), anyTerm()),
    () => voteReply(own, prng.chance(0.8)),
    () => preVoteReply(own, prng.chance(0.8)),
    () => ({ type: 'timeoutNow', term: term(own) }),
    () => ({
      type: 'installSnapshot',
      term: term(own),
      mark: { index: logIndex(index()), term: term(anyTerm()), configuration: configuration() },
    }),
  ])()
}
