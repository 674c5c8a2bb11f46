import { expect, test } from 'vitest'
import { outOfTurn } from '../../../../src/ops/verify/checkers/order.ts'
import type { SeenMessage } from '../../../../jepsen-like/history.ts'
import { HistoryBuilder } from './history-builder.ts'

/** A receive that brings `LANE:NUMBER/ATTEMPT`. */
function taken(...messages: readonly string[]): { readonly seen: readonly SeenMessage[] } {
  return {
    seen: messages.map((message) => {
      const [key = '', attempt] = message.split('/')
      return { key, attempt: Number(attempt) }
    }),
  }
}

/** Of a batch of three the one in the middle was not acknowledged. */
function gapped(): HistoryBuilder {
  return new HistoryBuilder().receives('a:0', 'a:1', 'a:2').acks('a:0').acks('a:2')
}

test('messages one after the other are in turn', () => {
  const builder = new HistoryBuilder().receives('a:0').acks('a:0').receives('a:1').acks('a:1').receives('a:2')
  expect(outOfTurn(builder.events)).toEqual([])
})

test('a batch holds neighbours in order', () => {
  const builder = new HistoryBuilder().receives('a:0', 'b:0', 'a:1').acks('a:0').acks('a:1').receives('a:2')
  expect(outOfTurn(builder.events)).toEqual([])
})

test('a repeat after the invisible time is in turn', () => {
  expect(outOfTurn(new HistoryBuilder().receives('a:0').receives('a:0').acks('a:0').events)).toEqual([])
})

test('an ack that began may have counted', () => {
  const builder = new HistoryBuilder()
    .receives('a:0')
    .info({ f: 'ack', key: 'a:0', attempt: 1 })
    .receives('a:1')
  expect(outOfTurn(builder.events)).toEqual([])
})

test('a message before the one before it is done is out of turn', () => {
  expect(outOfTurn(new HistoryBuilder().receives('a:0').receives('a:1').events)).toEqual([
    'a:1 was delivered although a:0 was not acknowledged',
  ])
})

test('a message that overtakes one never seen is out of turn', () => {
  expect(outOfTurn(new HistoryBuilder().receives('a:1').events)).toEqual([
    'a:1 was delivered although a:0 was not acknowledged',
  ])
})

test('a batch in the wrong order is out of turn', () => {
  expect(outOfTurn(new HistoryBuilder().receives('a:0', 'a:2', 'a:1').events)).toHaveLength(1)
  expect(outOfTurn(new HistoryBuilder().receives('a:1', 'a:0').events)).toHaveLength(1)
})

test('what comes after a message that is not acknowledged is repeated with it', () => {
  const builder = gapped().ok({ f: 'receive' }, taken('a:1/2', 'a:2/2', 'a:3/1'))
  expect(outOfTurn(builder.events)).toEqual([])
})

test('a message that only waited restarts its lane with the same attempt', () => {
  const again = gapped().ok({ f: 'receive' }, taken('a:1/1')).acks('a:1')
  expect(outOfTurn(again.ok({ f: 'receive' }, taken('a:2/1')).events)).toEqual([])
})

test('a repeated message is done only when it is acknowledged anew', () => {
  const again = gapped().ok({ f: 'receive' }, taken('a:1/2', 'a:2/2')).acks('a:1')
  expect(outOfTurn(again.events)).toEqual([])
  expect(outOfTurn(again.ok({ f: 'receive' }, taken('a:2/3')).events)).toEqual([])
  expect(outOfTurn(again.ok({ f: 'receive' }, taken('a:3/1')).events)).toEqual([
    'a:3 was delivered although a:2 was not acknowledged',
  ])
})

test('a repeat that leaves out what was acknowledged after the gap is out of turn', () => {
  expect(outOfTurn(gapped().ok({ f: 'receive' }, taken('a:1/2', 'a:3/1')).events)).toEqual([
    'a:3 was delivered although a:2 was not acknowledged',
  ])
})

test('what is acknowledged with all before it never comes again', () => {
  const came = ' was redelivered after it and all earlier messages were acknowledged'
  expect(outOfTurn(gapped().ok({ f: 'receive' }, taken('a:0/2', 'a:1/2')).events)).toEqual([`a:0${came}`])
  const builder = gapped().acks('a:1').ok({ f: 'receive' }, taken('a:2/2'))
  expect(outOfTurn(builder.events)).toEqual([`a:2${came}`])
})

test('a receive that began before the last ack ended may still bring what that ack ends', () => {
  const builder = gapped()
  const receive = builder.open({ f: 'receive' })
  builder.acks('a:1')
  expect(outOfTurn(receive(taken('a:1/2', 'a:2/2')).events)).toEqual([])
})

test('an ack that began before the repeat says nothing about it', () => {
  const builder = new HistoryBuilder().receives('a:0', 'a:1')
  const late = builder.open({ f: 'ack', key: 'a:1', attempt: 1 })
  builder.ok({ f: 'receive' }, taken('a:0/2', 'a:1/2'))
  late().acks('a:0').ok({ f: 'receive' }, taken('a:1/3'))
  expect(outOfTurn(builder.events)).toEqual([])
})
