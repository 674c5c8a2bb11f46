/** A resend into a topic that takes several pages to scan. */
import { expect, test } from 'vitest'
import { copyOf } from '../../support/simulated/sim-resend.ts'
import { Site } from './site.ts'

const PAGE_ITEMS = 4_096

test('a resend finds a message beyond the first page, reads each message once, and reports its progress', async () => {
  const site = await Site.start()
  for (let n = 0; n < PAGE_ITEMS; n++) await site.send('plain', 'shared')
  const before = await site.branch()
  await site.send('plain', 'held')
  const active = await site.branch()
  for (const _ of [1, 2]) await site.send('plain', 'lost')
  const { lines } = await before.cluster.export(copyOf(site.sim))
  expect(await active.cluster.resend(lines)).toMatchObject({ sent: 2, present: 1 })
  expect(active.cluster.progress).toEqual([
    `Topic plain: ${PAGE_ITEMS} messages of the running topic read`,
    `Topic plain: ${PAGE_ITEMS + 1} messages of the running topic read`,
    'Topic plain: 2 sent, 1 present',
  ])
})
