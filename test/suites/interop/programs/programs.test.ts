/** Real MQTT and JMS programs behave on this broker as they do on Mosquitto and Artemis. */
import { afterAll, beforeAll, describe } from 'vitest'
import { type Broker, startControls, startDev, startInit } from './brokers.ts'
import { jmsScenarios } from './jms-scenarios.ts'
import { mqttScenarios } from './mqtt-scenarios.ts'
import { Site } from './site.ts'

describe.each([
  ['controls', startControls, 1],
  ['dev with one group', startDev, 1],
  ['dev with two groups', startDev, 2],
  ['init with one group', startInit, 1],
  ['init with two groups', startInit, 2],
])('%s', (_, start, groups) => {
  let site: Site
  let broker: Broker
  beforeAll(async () => {
    site = new Site()
    broker = await start(site, groups)
  })
  afterAll(() => site.close())

  describe('MQTT', () => mqttScenarios(() => broker, start === startControls))
  describe('JMS', () => jmsScenarios(() => broker, start === startControls))
})
