import { expect, test, vi } from 'vitest'
import { parseBrokerConfig } from '../../src/config/config-file.ts'
import { PeerLink } from '../../src/routing/peer-link.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'

const CONFIG = parseBrokerConfig(
  '{id: 1, data: data, bootstrap: test, members: [{id: 1, client: "127.0.0.1:1", peer: "127.0.0.1:2"}]}',
  'member.yaml',
)

/** The link is never started, so it opens no socket. */
function newLink(): PeerLink {
  return new PeerLink(CONFIG, new ManualClock(), new QuietLogger(), () => undefined, expect.unreachable)
}

test('a link that was never opened can be closed, which aborts its repairs', async () => {
  const link = newLink()
  const { signal } = link.repair()
  await link.close()
  expect(signal.reason).toMatchObject({ code: 'CLOSED' })
})

test('closing an opened link closes its transport', async () => {
  const link = newLink()
  link.open({ identity: { clusterId: 'c', folderId: 'folder', startCount: 1, members: [1], peers: {} } })
  const close = vi.spyOn(link.transport, 'close')
  await link.close()
  expect(close).toHaveBeenCalledOnce()
})
