/** Visits every page on a demo cluster. `npm run screenshots` runs this file and saves what it sees. */
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { sleep } from '../../../harness/wait.ts'
import { ADMIN, WAIT } from './support/cluster.ts'
import { type OpenOptions, screenshot, useConsole } from './support/console.ts'
import { seedDemo, startTraffic } from './support/demo.ts'

const IS_SAVING = Boolean(process.env['DLEDGER_SCREENSHOTS'])
/** Enough history for the charts of a screenshot. */
const TRAFFIC_MS = 45_000

const VARIANTS: Readonly<Record<string, OpenOptions>> = {
  chinese: { locale: 'zh-CN' },
  ...(IS_SAVING && {
    dark: { colorScheme: 'dark' },
    narrow: { viewport: { width: 420, height: 860 } },
    light: {},
  }),
}

const app = useConsole({ members: 3, auth: true })
let messageId = ''
let stopTraffic: (() => Promise<void>) | undefined

beforeAll(async () => {
  messageId = (await seedDemo(app.cluster)).messageId
  await app.cluster.createUser('support-desk', { 'Topic:*': ['Get', 'List'], 'Group:*': ['Get', 'List'] })
  await app.cluster.createUser('checkout', { 'Topic:orders': ['Pub'], 'Topic:payments': ['Pub'] })
  await app.cluster.cli('quota', 'set', 'user', 'checkout', '--messages', '1000')
  if (!IS_SAVING) return
  stopTraffic = await startTraffic(app.cluster)
  await sleep(TRAFFIC_MS)
})

afterAll(() => stopTraffic?.())

test.each(Object.entries(VARIANTS))(
  'every page shows its data without an error: %s',
  async (variant, options) => {
    const signIn = await app.open('#/', options)
    await signIn.locator('input[type=password]').waitFor()
    await screenshot(signIn, `sign-in-${variant}`)
    await signIn.close()

    const page = await app.open('#/', { ...options, user: ADMIN })
    for (const [name, route, text] of pages()) {
      await visit(page, route)
      await expect
        .soft(page.locator('main').getByText(text).filter({ visible: true }).first().waitFor(), name)
        .resolves.toBeUndefined()
      await screenshot(page, `${name}-${variant}`)
      await expect.poll(() => page.getByRole('alert').allInnerTexts(), { ...WAIT, message: name }).toEqual([])
    }
  },
  240_000,
)

/** The name and route of each page, and a text that it must show. */
function pages(): readonly (readonly [string, string, string | RegExp])[] {
  return [
    ['overview', '#/', '127.0.0.1:'],
    ['raft', '#/raft', 'broker-a'],
    ['topics', '#/topics', 'page-views'],
    ['topic', '#/topics/orders', 'orders'],
    ['groups', '#/groups', 'shipping'],
    ['group', '#/groups/billing', 'orders'],
    ['clients', '#/clients', /\S/],
    ['mqtt', '#/mqtt', 'MQTT'],
    ['amqp', '#/amqp', 'JMS / AMQP'],
    ['messages', '#/messages?topic=orders&by=key&key=order-1000', 'order-1000'],
    ['message', `#/messages/orders/${messageId}`, 'customer-0'],
    ['dead-letters', '#/dead-letters', 'mailer'],
    ['dead-letters-of-group', '#/dead-letters/mailer', 'emails'],
    ['delayed', '#/delayed', 'cart-reminders'],
    ['transactions', '#/transactions', 'refunds'],
    ['ledgers', '#/ledgers', 'audit-log'],
    ['ledger', '#/ledgers/audit-log', 'price.changed'],
    ['settings', '#/settings', 'retention.hours'],
    ['quotas', '#/quotas', 'checkout'],
    ['config', '#/config', 'enforce'],
    ['access', '#/access', 'support-desk'],
  ]
}

/** Loads the route afresh, so that nothing of the previous page can satisfy a check. */
async function visit(page: Page, route: string): Promise<void> {
  await page.goto('about:blank')
  await page.goto(`${app.cluster.url()}${route}`)
  await page.locator('main h1').waitFor()
  await expect.poll(() => page.locator('.loading').count(), WAIT).toBe(0)
}
