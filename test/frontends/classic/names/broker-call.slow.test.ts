import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { createServer } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { RESPONSE_FLAG } from '../../../../src/frontends/classic/codec/command.ts'
import { decodeFrame, encodeFrame } from '../../../../src/frontends/classic/codec/frame.ts'
import { callBroker } from '../../../../src/frontends/classic/names/broker-call.ts'
import { RevocationList } from '../../../../src/rpc/tls/revocation-list.ts'
import { keyHashOf, revokedKeysText } from '../../../../src/rpc/tls/revoked-keys.ts'
import { temporaryDirectory } from '../../../ops/sites/two-sites.ts'
import { ManualClock, QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { createPki, memberOf } from '../../../support/test-pki.ts'

test('a request is relayed to a member over TLS until its key is revoked', async () => {
  const { cert, key } = await (await createPki()).issue(memberOf('c', 'g'))
  let requestCount = 0
  const server = createServer({ cert, key }, (socket) => {
    socket.on('error', () => socket.destroy())
    socket.once('data', () => {
      requestCount++
      socket.end(encodeFrame({ code: 0, remark: 'served' }, 1, RESPONSE_FLAG, 'json'))
    })
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const revocations = new RevocationList(new ManualClock(), new QuietLogger())
  onTestFinished(() => revocations.close())
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const request = decodeFrame(encodeFrame({ code: 100 }, 1, 0, 'json'))
  const call = () => callBroker(address, request, { ca: undefined, verifies: false, revocations })
  expect(await call()).toMatchObject({ remark: 'served' })

  const revoked = join(temporaryDirectory(), 'list')
  writeFileSync(revoked, revokedKeysText(new Set([keyHashOf(new X509Certificate(cert))])))
  const apply = await revocations.prepare({ revoked })
  apply()
  await expect(call()).rejects.toMatchObject({
    message: expect.stringContaining('is revoked'),
    outcome: 'none',
  })
  expect(requestCount).toBe(1)
}, 120_000)
