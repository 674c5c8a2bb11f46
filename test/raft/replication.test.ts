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

/** A leader that committed the lazy entry 2 with peer 2 before peer 3 acknowledged it. */
function withSparePeer(): Solo {
  const node = solo({ heartbeatTicks: HEARTBEAT_TICKS }).lead()
  node.answer(2, 3)
  node.tick()
  expect(propose(node, true)).toEqual(['2: 2-2, commit 1', '3: 2-2, commit 1'])
  expect([acknowledge(node, 2, 2), acknowledge(node, 3, 2)]).toEqual([[], []])
  return node
}

describe('lazy entries', () => {
  test('their commit index waits for the next heartbeat', () => {
    const node = withSparePeer()
    node.tick(HEARTBEAT_TICKS - 2)
    expect(appends(node.step({ type: 'tick' }))).toEqual(['2: commit 2', '3: commit 2'])
  })

  test('a spare peer receives them once per tick', () => {
    const node = withSparePeer()
    for (const index of [3, 4, 5]) {
      expect(propose(node, true)).toEqual([`2: ${index}-${index}, commit ${index - 1}`])
      expect(acknowledge(node, 2, index)).toEqual([])
    }
    expect(appends(node.step({ type: 'tick' }))).toEqual(['3: 3-5, commit 5'])
  })

  test('the first one of a tick goes to every peer', () => {
    const node = withSparePeer()
    node.tick()
    expect(propose(node, true)).toEqual(['2: 3-3, commit 2', '3: 3-3, commit 2'])
  })

  test('the spare peer takes the place of a peer that stalls, after one tick', () => {
    const node = withSparePeer()
    propose(node, true)
    expect(node.status.commitIndex).toBe(2)
    node.tick()
    acknowledge(node, 3, 3)
    expect(node.status.commitIndex).toBe(3)
    expect(propose(node, true)).toContain('3: 4-4, commit 3')
    acknowledge(node, 3, 4)
    expect(propose(node, true)).toEqual(['3: 5-5, commit 4'])
  })

  test('an eager entry takes them along, and its commit index follows at once', () => {
    const node = withSparePeer()
    propose(node, true)
    expect(propose(node, false)).toEqual(['2: 4-4, commit 2', '3: 3-4, commit 2'])
    expect([acknowledge(node, 2, 4), acknowledge(node, 3, 4)]).toEqual([['2: commit 4'], ['3: commit 4']])
  })

  test('they carry the commit index of an eager entry to a spare peer at once', () => {
    const node = withSparePeer()
    propose(node, false)
    acknowledge(node, 2, 3)
    expect(propose(node, true)).toEqual(['2: 4-4, commit 3', '3: 4-4, commit 3'])
  })

  test.each([
    ['a read', { type: 'readIndex', ids: [1] }],
    ['a leadership transfer', { type: 'transfer', to: nodeId(3) }],
  ] as const)('%s does not wait for the tick', (_, input) => {
    const node = withSparePeer()
    propose(node, true)
    acknowledge(node, 2, 3)
    expect(appends(node.step(input))).toContain('3: 3-3, commit 3')
  })
})
