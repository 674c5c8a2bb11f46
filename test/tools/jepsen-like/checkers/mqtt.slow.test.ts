import { describe, expect, test } from 'vitest'
import { checkMqtt, type MqttRules } from '../../../../jepsen-like/checkers/mqtt.ts'
import type {
  Ending,
  Message,
  MqttEvent,
  MqttFact,
  Qos,
} from '../../../../jepsen-like/checkers/mqtt-history.ts'
import { judgeMqtt } from '../../../../jepsen-like/checkers/mqtt-verdict.ts'
import { commandOf } from '../../../../jepsen-like/options.ts'
import { HistoryBuilder } from './history-builder.ts'

/** A made-up history, in which `sub` has subscribed to everything with QoS 2. */
class Devices {
  readonly events: MqttEvent[] = []
  #ms = 0

  constructor() {
    this.add('sub', { type: 'subscribed', filter: 'a/#', qos: 2 })
  }

  at(ms: number): this {
    this.#ms = ms
    return this
  }

  add(client: string, fact: MqttFact): this {
    this.events.push({ ...fact, client, ms: this.#ms++ })
    return this
  }

  send(key: string, qos: Qos, more: Partial<Message> = {}, client = 'pub'): this {
    return this.add(client, { type: 'publish', key, name: 'a/b', qos, ...more })
  }

  publish(key: string, qos: Qos, more: Partial<Message> = {}, client = 'pub'): this {
    return this.send(key, qos, more, client).add(client, { type: 'acknowledged', key })
  }

  receive(key: string, qos: Qos, client = 'sub', name = 'a/b'): this {
    return this.add(client, { type: 'received', key, name, qos })
  }

  /** Connects `device` to member 1, with the will `w` if a delay is given. */
  connect(delayMs?: number, isSessionLost = false): this {
    const will = delayMs === undefined ? undefined : ({ key: 'w', name: 'a/b', qos: 2, delayMs } as const)
    return this.add('device', { type: 'connect', member: 1, will }).add('device', {
      type: 'connected',
      isSessionLost,
    })
  }

  close(ending: Ending): this {
    return this.add('device', { type: 'closed', ending })
  }

  retain(key: string, isEmpty = false): this {
    return this.publish(key, 1, { name: 'state', isRetained: true, isEmpty })
  }

  read(key: string | undefined, startMs = this.#ms): this {
    return this.add('reader', { type: 'retained', startMs, keys: key === undefined ? {} : { state: key } })
  }

  /** The kinds of violations. */
  found(rules: Partial<MqttRules> = {}): string[] {
    const { violations } = checkMqtt(this.events, { disturbances: [], ...rules })
    return Object.entries(violations).flatMap(([kind, cases]) => (cases.length > 0 ? [kind] : []))
  }
}

const devices = (): Devices => new Devices()
const during = (startMs: number, endMs: number, member?: number): MqttRules => ({
  disturbances: [{ startMs, endMs, member }],
})

describe('messages', () => {
  test('an acknowledged publish must arrive, unless the broker has counted it as lost', () => {
    const history = devices().publish('m1', 1).publish('m2', 2).publish('m3', 2).receive('m3', 2)
    expect(history.found()).toEqual(['lost'])
    expect(history.found({ countedLost: () => 1 })).toEqual(['lost'])
    expect(history.found({ countedLost: () => 2 })).toEqual([])
  })

  test('nothing is owed at QoS 0, to another filter or to a later subscription', () => {
    const history = devices()
      .add('lossy', { type: 'subscribed', filter: 'a/+', qos: 0 })
      .add('other', { type: 'subscribed', filter: 'a/+/c', qos: 1 })
      .send('m1', 0)
      .publish('m2', 1)
      .receive('m2', 1)
      .add('late', { type: 'subscribed', filter: 'a/b', qos: 1 })
    expect(history.found()).toEqual([])
  })

  test('a publish of QoS 1 must be answered', () => {
    expect(devices().send('m1', 1).found()).toEqual(['unanswered'])
  })

  test.each([
    [0, ['repeated']],
    [1, []],
    [2, ['repeated']],
  ] as const)('a message of QoS %i that arrives twice gives %j', (qos, found) => {
    expect(devices().publish('m1', qos).receive('m1', qos).receive('m1', qos).found()).toEqual(found)
  })

  test('a message that nobody published, that was refused or that has changed is fabricated', () => {
    const refused = (): Devices =>
      devices().send('m1', 1).add('pub', { type: 'refused', key: 'm1' }).receive('m1', 1)
    expect(devices().receive('m1', 1).found()).toEqual(['fabricated'])
    expect(devices().publish('m1', 2).receive('m1', 1).found()).toEqual(['fabricated'])
    expect(devices().publish('m1', 1).receive('m1', 1, 'sub', 'a/c').found()).toEqual(['fabricated'])
    expect(refused().found()).toEqual(['fabricated'])
    expect(refused().add('pub', { type: 'resent', key: 'm1' }).found()).toEqual([])
  })

  test('a name keeps the order of each publisher, apart from repeats', () => {
    const two = (client?: string): Devices => devices().publish('m1', 1).publish('m2', 1, {}, client)
    expect(two().receive('m2', 1).receive('m1', 1).found()).toEqual(['reordered'])
    expect(two().receive('m1', 1).receive('m2', 1).receive('m1', 1).found()).toEqual([])
    expect(two('another').receive('m2', 1).receive('m1', 1).found()).toEqual([])
  })

  test('a resent message may be overtaken only if its device missed a refusal', () => {
    const overtaken = (type): string[] =>
      devices()
        .send('m1', 1)
        .publish('m2', 1)
        .add('pub', { type, key: 'm1' })
        .add('pub', { type: 'acknowledged', key: 'm1' })
        .receive('m2', 1)
        .receive('m1', 1)
        .found()
    expect([overtaken('resent'), overtaken('refusalMissed')]).toEqual([['reordered'], []])
  })

  test('a share must deliver each message to one of its members, in any order, and QoS 0 once', () => {
    const shared = (qos: Qos): Devices =>
      devices()
        .add('one', { type: 'subscribed', filter: '$share/s/b', qos: 1 })
        .add('two', { type: 'subscribed', filter: '$share/s/b', qos: 1 })
        .publish('m1', qos, { name: 'b' })
        .publish('m2', qos, { name: 'b' })
        .receive('m2', qos, 'one', 'b')
    expect(shared(1).found()).toEqual(['lost'])
    expect(shared(1).receive('m1', 1, 'two', 'b').found()).toEqual([])
    expect(shared(0).receive('m2', 0, 'two', 'b').found()).toEqual(['repeated'])
  })
})

describe('connections', () => {
  test('a persistent session must be present', () => {
    expect(devices().connect(undefined, true).found()).toEqual(['sessionsLost'])
  })

  test('only a recent fault of its own member may end a connection', () => {
    const history = devices().at(1_000).connect().at(20_000).close('server')
    expect(history.found()).toEqual(['disconnected'])
    expect(history.found(during(18_000, 19_000, 1))).toEqual([])
    expect(history.found(during(18_000, 19_000))).toEqual([])
    expect(history.found(during(18_000, 19_000, 2))).toEqual(['disconnected'])
    expect(history.found(during(2_000, 3_000))).toEqual(['disconnected'])
  })
})

test('a CONNECT that a device gave up on during a fault may end its next connection', () => {
  const history = devices().add('device', { type: 'connect', member: 2 }).at(5_000).close('dropped')
  history.connect().at(30_000).close('server')
  expect(history.found(during(0, 29_000, 2))).toEqual([])
  expect(history.found(during(0, 6_000, 2))).toEqual(['disconnected'])
})

describe('wills', () => {
  const left = (delayMs: number, ending: Ending = 'dropped'): Devices =>
    devices().connect(delayMs).at(10_000).close(ending)

  test('a will is published once when its connection is lost', () => {
    expect(left(0).receive('w', 2).found()).toEqual([])
    expect(left(0).found()).toEqual(['willsMissing'])
    expect(left(0).receive('w', 2).receive('w', 2).found()).toEqual(['repeated'])
  })

  test('a will is not published while its connection lasts, or after a DISCONNECT that no fault can have lost', () => {
    expect(devices().connect(0).receive('w', 2).found()).toEqual(['willsUndue'])
    expect(left(0, 'disconnect').found()).toEqual([])
    expect(left(0, 'disconnect').receive('w', 2).found()).toEqual(['willsUndue'])
    expect(
      left(0, 'disconnect')
        .at(25_000)
        .receive('w', 2)
        .found(during(10_050, 11_000, 1)),
    ).toEqual([])
    expect(
      left(0, 'disconnect')
        .at(25_000)
        .receive('w', 2)
        .found(during(20_000, 21_000, 1)),
    ).toEqual(['willsUndue'])
  })

  test('a will waits for its delay, and resuming the session cancels it', () => {
    expect(left(3_000).at(11_000).receive('w', 2).found()).toEqual(['willsUndue'])
    expect(left(3_000).at(13_000).receive('w', 2).found()).toEqual([])
    expect(left(3_000).found()).toEqual(['willsMissing'])
    expect(left(3_000).connect().found()).toEqual([])
    expect(left(3_000).connect().at(13_000).receive('w', 2).found()).toEqual(['willsUndue'])
  })

  test('an unanswered CONNECT that arrives late cancels a delayed will, if its own will follows', () => {
    const will = { key: 'stale', name: 'a/b', qos: 2, delayMs: 3_000 } as const
    const takenOver = (delayMs: number): Devices =>
      devices()
        .add('device', { type: 'connect', member: 2, will })
        .close('dropped')
        .at(9_000)
        .connect(delayMs)
        .at(10_000)
        .close('server')
    const frozen = during(0, 10_000, 2)
    expect(takenOver(3_000).at(13_000).receive('stale', 2).found(frozen)).toEqual([])
    expect(takenOver(3_000).found(frozen)).toEqual(['willsMissing'])
    expect(takenOver(3_000).receive('stale', 2).found(frozen)).toEqual(['willsMissing'])
    expect(takenOver(0).at(13_000).receive('stale', 2).found(frozen)).toEqual(['willsMissing'])
  })

  test('a will is late after half a minute without faults', () => {
    const history = left(0).at(60_000).receive('w', 2)
    expect(history.found()).toEqual(['willsLate'])
    expect(history.found(during(11_000, 12_000))).toEqual(['willsLate'])
    expect(history.found(during(11_000, 50_000))).toEqual([])
  })
})

describe('retained messages', () => {
  const two = (): Devices => devices().retain('m1').at(100).retain('m2').at(200)

  test('the last value wins', () => {
    expect(two().read('m2').found()).toEqual([])
    expect(two().read('m1').found()).toEqual(['staleRetained'])
    expect(two().read(undefined).found()).toEqual(['staleRetained'])
  })

  test('a subscription that overlaps a publish may get either value, or none', () => {
    for (const key of ['m1', 'm2', undefined]) expect(two().read(key, 50).found()).toEqual([])
  })

  test('an empty payload deletes the value', () => {
    expect(two().retain('m3', true).read(undefined).found()).toEqual([])
    expect(two().retain('m3', true).read('m2').found()).toEqual(['staleRetained'])
  })
})

describe('a chaos run', () => {
  const history = devices()
  for (let n = 0; n < 50; n++) history.publish(`m${n}`, 1).receive(`m${n}`, 1)
  history.connect(0).at(1_500).close('server').receive('w', 2)
  const verdictUnder = (fault: string, about: string, wasBusy = false): unknown => {
    const run = new HistoryBuilder()
    run.history.nemesis(fault, 'begin', about, 1_000)
    run.history.nemesis(fault, 'healed', about, 2_000)
    return judgeMqtt(history.events, run.events, { isDrained: true, wasBusy }).verdict
  }

  test('a change of leader must not disconnect the devices of a member that keeps running', () => {
    expect(verdictUnder('transfer-leader', 'from member 1 to 2')).toBe(false)
    expect(verdictUnder('kill-leader', 'member 2')).toBe(false)
    expect(verdictUnder('kill-leader', 'member 1')).toBe(true)
    expect(verdictUnder('split-leader', 'member 2')).toBe(true)
    expect(verdictUnder('transfer-leader', 'from member 1 to 2', true)).toBe('unknown')
  })

  test('the workload runs beside `queue`, on members that the run configures', () => {
    expect(commandOf(['--workload', 'mqtt'])).toMatchObject({ options: { workloads: ['queue', 'mqtt'] } })
    expect(commandOf(['--workload', 'mqtt', '--secure'])).toContain('cannot run with')
    expect(commandOf(['--workload', 'mqtt', '--upgrade-from', 'v1'])).toContain('cannot run with')
  })
})
