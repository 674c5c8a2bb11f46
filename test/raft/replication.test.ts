import { describe, expect, test } from 'vitest'
import { nodeId } from '../../src/base/brand.ts'
import type { Ready } from '../../src/raft/index.ts'
import { matched, solo, type Solo } from './solo.ts'

const HEARTBEAT_TICKS = 5

/** The appends of a step, as `peer: first-last, commit index`, or without the range if they have no entries. */
function appends({ send }: Ready): string[] {
  return send.flatMap(({ to, message }) => {
    if (message.type !== 'append' || message.mayOvertake) return []
    const range = message.last < message.first ? '' : `${message.first}-${message.last}, `
    return [`${to}: ${range}commit ${message.commitIndex}`]
  })
}

function propose(node: Solo, isLazy: boolean): string[] {
  const ready = node.step({ type: 'propose', payloads: [{ size: 100, isLazy }] })
  node.persist()
  return appends(ready)
}

function acknowledge(node: Solo, peer: number, index: number): string[] {
  const message = matched(node.status.term, index, node.roundTo(peer))
  return appends(node.step({ type: 'message', from: nodeId(peer), message }))
}

/** A leader whose peers have acknowledged the lazy entry 2. */
function afterLazyEntry(): Solo {
  const node = solo({ heartbeatTicks: HEARTBEAT_TICKS }).lead()
  node.answer(2, 3)
  node.tick()
  expect(propose(node, true)).toEqual(['2: 2-2, commit 1', '3: 2-2, commit 1'])
  expect([acknowledge(node, 2, 2), acknowledge(node, 3, 2)]).toEqual([[], []])
  return node
}

describe('lazy entries', () => {
  test('their commit index waits for the next heartbeat', () => {
    const node = afterLazyEntry()
    node.tick(HEARTBEAT_TICKS - 2)
    expect(appends(node.step({ type: 'tick' }))).toEqual(['2: commit 2', '3: commit 2'])
  })

  test('the next append carries their commit index', () => {
    expect(propose(afterLazyEntry(), true)).toEqual(['2: 3-3, commit 2', '3: 3-3, commit 2'])
  })

  test('the commit index of an eager entry follows at once', () => {
    const node = afterLazyEntry()
    propose(node, false)
    expect([acknowledge(node, 2, 3), acknowledge(node, 3, 3)]).toEqual([['2: commit 3'], ['3: commit 3']])
  })

  test('a read does not wait for the heartbeat', () => {
    expect(appends(afterLazyEntry().step({ type: 'readIndex', ids: [1] }))).toContain('3: commit 2')
  })
})
