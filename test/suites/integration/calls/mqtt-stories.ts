/** `dledger.v1.Mqtt`: what an operator changes stays changed under the next leader. */
import { expect, vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import { connectDevice } from '../../../support/clients/mqtt-device.ts'
import type { Story } from './story.ts'

const MQTT = 'dledger.v1.Mqtt'

const sessions: Story = {
  claim: 'a disconnected MQTT session keeps its subscription, and a deleted one is gone',
  covers: ['GetSummary', 'ListSessions', 'GetSession', 'ListFilters', 'Disconnect', 'DeleteSession'].map(
    (name) => `${MQTT}/${name}`,
  ),
  act: async (calls, { second }) => {
    for (const [clientId, method] of [
      ['kept', 'Disconnect'],
      ['deleted', 'DeleteSession'],
    ] as const) {
      const device = await connectDevice(second, clientId)
      await device.subscribeAsync(`devices/${clientId}`, { qos: 1 })
      await calls.ask(`${MQTT}/${method}`, { clientId })
      await vi.waitFor(() => expect(device.connected).toBe(false), WAIT)
    }
    return async (after) => {
      await expect
        .poll(() => after.ask(`${MQTT}/GetSummary`, {}), WAIT)
        .toMatchObject({ sessions: 1, connected: 0 })
      expect((await after.ask(`${MQTT}/ListSessions`, {})).sessions).toMatchObject([{ clientId: 'kept' }])
      const filters = [{ filter: 'devices/kept' }]
      expect((await after.ask(`${MQTT}/GetSession`, { clientId: 'kept' })).subscriptions).toMatchObject(
        filters,
      )
      expect((await after.ask(`${MQTT}/ListFilters`, {})).filters).toMatchObject(filters)
    }
  },
}

const retained: Story = {
  claim: 'deleted retained messages are gone, and the others keep their payloads',
  covers: ['ListRetained', 'GetRetained', 'DeleteRetained'].map((name) => `${MQTT}/${name}`),
  act: async (calls, { second }) => {
    const device = await connectDevice(second, 'lamp', { properties: {} })
    for (const name of ['home/lamp', 'office/lamp'])
      await device.publishAsync(name, 'on', { qos: 1, retain: true })
    await device.endAsync()
    await calls.ask(`${MQTT}/DeleteRetained`, { filter: 'office/#' })
    return async (after) => {
      expect((await after.ask(`${MQTT}/ListRetained`, {})).messages).toMatchObject([{ name: 'home/lamp' }])
      expect(String((await after.ask(`${MQTT}/GetRetained`, { name: 'home/lamp' })).payload)).toBe('on')
    }
  },
}

export const MQTT_STORIES: readonly Story[] = [sessions, retained]
