/** Only a finished message is progress. */
import { expect, test } from 'vitest'
import { NEWEST_LEVEL, OVERDUE_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { progressOf as recordedProgress } from '../../../../src/broker/machine/subscription/progress.ts'
import { KeepingScene } from '../support/keeping-scene.ts'
import { requestKey } from '../support/messages.ts'
import { MqttScene, progressOf } from '../support/mqtt-scene.ts'
import { receiptsOf } from '../support/scene.ts'

function start(level = NEWEST_LEVEL) {
  const scene = new KeepingScene({ level, keeps: false })
  scene.send(10)
  const idleMs = () => {
    const { machine } = scene
    return machine.timeWithLeader - recordedProgress(machine, machine.subscriptions.find(1, 'orders').fields)
  }
  const ackTo = (end) => scene.ack(receiptsOf(scene.claim({ parts: [{ end }] })))
  return { scene, idleMs, ackTo }
}

test('a delivery is no progress, and an acknowledgement is recorded once a minute and survives a restart', () => {
  const { scene, idleMs, ackTo } = start()
  scene.later(60_000)
  scene.claim({ parts: [{ end: 1 }] })
  expect(idleMs()).toBe(60_000)
  ackTo(2)
  scene.later(59_999)
  ackTo(3)
  scene.restart()
  expect(idleMs()).toBe(59_999)
  scene.later(1)
  ackTo(4)
  expect(idleMs()).toBe(0)
})

test('a stored offset is progress only if it advances', () => {
  const { scene, idleMs } = start()
  const idle = [0, 2, 2, 1].map((offset, at) => {
    scene.one({ type: 'updateOffset', request: requestKey(900 + at), groupId: 1, queue: 1, offset }, 60_000)
    return idleMs()
  })
  expect(idle).toEqual([60_000, 0, 60_000, 120_000])
})

test('the last use stands for progress before the upgrade, and is taken over by it', () => {
  const { scene, idleMs, ackTo } = start(OVERDUE_LEVEL - 1)
  ackTo(1)
  scene.later(5_000)
  expect([idleMs(), scene.machine.subscriptions.find(1, 'orders').fields.progressedAt]).toEqual([5_000, 0])
  scene.one({ type: 'activate', level: OVERDUE_LEVEL })
  scene.restart()
  expect(idleMs()).toBe(5_000)
})

test('an MQTT session makes progress when it acknowledges, and not when it is sent a message', () => {
  const scene = new MqttScene()
  scene.connect('old')
  scene.one({ type: 'activate', level: NEWEST_LEVEL })
  const connection = scene.connect('device')
  const subscription = scene.subscribe(connection, 'a')
  scene.publish(connection, 'a', 'one', 'two')
  const times = () => ['old', 'device'].map((id) => scene.session(id).fields.progressedAt)
  scene.outcome(progressOf(subscription, 2, [0, 1]))
  expect(times()).toEqual([undefined, 0])
  scene.outcome(progressOf(subscription, 2))
  scene.restart()
  expect(times()).toEqual([undefined, scene.machine.timeWithLeader])
})
