/** Authenticates an MQTT client by its password, or as the device that its certificate names. */
import { mqttCredentials } from '../../../auth/mqtt-password.ts'
import { Principal } from '../../../auth/principal.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import type { MqttConfig } from '../../../config/config.ts'
import { type AccessContext, identifyClient } from '../../../core/holder/client-access.ts'
import type { ConnectPacket } from '../codec/packets.ts'
import type { Authenticate } from '../session/ports.ts'
import { ClientPermissions, type PermissionsContext } from './client-permissions.ts'

/** The parts of `Core` that authentication needs. */
export interface AuthenticatorOptions extends PermissionsContext {
  readonly config: { readonly mqtt?: Pick<MqttConfig, 'certificateUser'> | undefined }
}

/** The estimated size of a connect and its close in the log. */
const CONNECT_BYTES = 512
const OTHER_CLIENT_ID = new AccessRefusal(
  'unauthenticated',
  'without a password, the client id must be the common name of the client certificate',
)

export function authenticator(options: AuthenticatorOptions): Authenticate {
  const { access } = options
  const certificateUser = options.config.mqtt?.certificateUser
  return async (packet, clientId, peer, allowsPlaintext = false) => {
    const client = { clientId, host: peer.host.split('%')[0] ?? '' }
    // The listener has verified the certificate. A password takes precedence, so that services can have both.
    const hasPassword = packet.password !== undefined && packet.password.length > 0
    const deviceUser = hasPassword || peer.certificateName === undefined ? undefined : certificateUser
    const identify = (): Principal | AccessRefusal => {
      if (deviceUser === undefined)
        return byPassword(options, packet, peer.isTls || allowsPlaintext, client.host)
      return packet.clientId !== '' && packet.clientId === peer.certificateName
        ? access.principalOf(deviceUser, client.host)
        : OTHER_CLIENT_ID
    }
    const caller = await identifyClient(access, { address: client.host, method: 'mqtt/CONNECT' }, identify)
    if (caller instanceof Principal && access.mode === 'enforce') {
      if (access.pacer.mustWait(caller))
        return {
          reason: 'busy',
          text: `user "${caller.name}" has neither Pub nor Sub, and exceeds its request rate`,
        }
      access.pacer.charge(caller, CONNECT_BYTES + clientId.length)
    }
    if (!(caller instanceof AccessRefusal))
      return new ClientPermissions(options, { ...client, hasSecret: deviceUser === undefined }, caller)
    if (caller.reason === 'unavailable') return { reason: 'unavailable', text: caller.message }
    return { reason: hasPassword ? 'badCredentials' : 'notAuthorized', text: caller.message }
  }
}

function byPassword(
  { access }: AccessContext,
  packet: ConnectPacket,
  acceptsSecret: boolean,
  host: string,
): Principal | AccessRefusal {
  const credentials = mqttCredentials(packet, acceptsSecret)
  return credentials instanceof AccessRefusal ? credentials : access.authenticate(credentials, host)
}
