/** MQTT.js clients of real members. */
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt'
import type { Member } from '../../../harness/member.ts'
import { eventually } from '../../../harness/wait.ts'

/** Connects with MQTT 5.0 and a session of an hour, and never reconnects. Waits until a new group accepts MQTT. */
export async function connectDevice(
  member: Member,
  clientId: string,
  options: IClientOptions = {},
): Promise<MqttClient> {
  const all: IClientOptions = {
    clientId,
    protocolVersion: 5,
    reconnectPeriod: 0,
    properties: { sessionExpiryInterval: 3_600 },
    ...options,
  }
  const client = await eventually(() => connectAsync(`mqtt://${member.mqttEndpoint}`, all, false), 45_000)
  return client.on('error', () => undefined)
}
