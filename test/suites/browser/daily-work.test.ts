/** The pages of a topic and of a consumer group in Chromium: messages, charts, retention and the width of their tables. */
import type { Locator, Page } from 'playwright-core'
import { beforeAll, expect, test } from 'vitest'
import type { Client } from '../../../src/client/index.ts'
import { ADMIN, WAIT } from './support/cluster.ts'
import { accessibilityViolations, type OpenOptions, screenshot, useConsole } from './support/console.ts'

const app = useConsole({ groups: 2, auth: true })
const LAPTOP = { width: 1280, height: 800 }
const LONG_TOPIC = 'warehouse_inventory_reconciliation_events_europe_west_production_v2'
const LONG_GROUP = 'warehouse_inventory_reconciliation_workers_europe_west_production_v2'
let client: Client
let longMessageId = ''

const open = (route: string, options: OpenOptions = {}): Promise<Page> =>
  app.open(route, { user: ADMIN, viewport: LAPTOP, ...options })
const admin = (method: string, request: object): Promise<unknown> =>
  app.cluster.call(`dledger.v1.Admin/${method}`, request)
const stat = (page: Page, label: string): Locator =>
  page.locator('.stat', { has: page.getByText(label, { exact: true }) })
const previews = (page: Page): Promise<string[]> => page.locator('.message-preview').allInnerTexts()
/** The latest, minimum, mean and maximum of a chart. */
const figures = (page: Page, title: string): Promise<string[]> =>
  page.getByRole('figure', { name: title }).locator('td').allTextContents()

/** The values of a busy cluster, by field. They replace those of the responses where the width of a table is measured. */
const WIDE_VALUES = new Map<string, unknown>([
  ...['messageCount', 'lag', 'ready', 'backlog', 'committed', 'nextOffset', 'queueOffset', 'forwarded'].map(
    (key) => [key, 123_456_789] as const,
  ),
  ['storedBytes', 123.4 * 2 ** 30],
  ['messagesPerSecond', 12_345],
  ['lagMs', 86_340_000],
  ['filter', `region IN (${"'europe_west', ".repeat(8)}'asia')`],
])
const widen = (key: string, value: unknown): unknown =>
  typeof value === 'object' ? value : (WIDE_VALUES.get(key) ?? value)

beforeAll(async () => {
  client = await app.cluster.client()
  await app.cluster.cli('config', 'set', 'retention.bytes', '200GiB', '--yes')
  await admin('CreateTopic', { name: LONG_TOPIC })
  await admin('UpdateTopic', { name: LONG_TOPIC, keepUnconsumed: true })
  await admin('CreateTopic', { name: `copy_of_${LONG_GROUP}` })
  await admin('CreateTopic', { name: 'refunds', messageType: 4 })
  await admin('StartForward', { from: LONG_TOPIC, to: `copy_of_${LONG_GROUP}` })
  await admin('CreateSubscription', { group: LONG_GROUP, topic: LONG_TOPIC })
  for (let n = 0; n < 12; n++) {
    const body = JSON.stringify({ order: n, note: 'a long line of text '.repeat(20) })
    const keys = [`order-2027-01-05-0000${n}`, 'customer-0123456789']
    longMessageId = (await client.send(LONG_TOPIC, { body, tag: 'reconciled', keys })).messageId
  }
  const tags = ['reconciled', ...Array.from({ length: 8 }, (_, n) => `warehouse_${n}`)]
  await client.consumer({ topic: LONG_TOPIC, group: LONG_GROUP, filter: { tags } }).receive({ batchSize: 2 })
})

test('a topic opens on its latest messages, follows new ones, and formats a body', async () => {
  await admin('CreateTopic', { name: 'orders' })
  await client.send('orders', { body: Buffer.alloc(1024 * 1024, Buffer.from([0xff, 0])) })
  await client.send('orders', { body: '{"id":12345678901234567890,"note":"<img src=x>"}' })
  const page = await open('#/topics/orders')
  await expect
    .poll(() => previews(page), WAIT)
    .toEqual([expect.stringContaining('<img src=x>'), expect.stringContaining('ff 00')])
  expect((await page.locator('tbody tr').first().boundingBox())?.y).toBeLessThan(600)
  expect(await accessibilityViolations(page)).toEqual([])
  await page.getByRole('button', { name: /"note"/ }).click()
  const body = page.getByRole('dialog').locator('pre')
  const formatted = '{\n  "id": 12345678901234567890,\n  "note": "<img src=x>"\n}'
  expect(await body.innerText()).toBe(formatted)
  await client.send('orders', { body: 'newest' })
  await expect.poll(async () => (await previews(page))[0], WAIT).toContain('newest')
  expect(await body.innerText()).toBe(formatted)
  expect(await page.locator('main img').count()).toBe(0)
  expect(await accessibilityViolations(page)).toEqual([])
  await page.keyboard.press('Escape')
  await page.getByRole('button', { name: /ff 00/ }).click()
  await page.getByRole('dialog').getByText('Part 1 of 128').waitFor()
})

test('a topic with more queues than one poll reads opens on its newest message', async () => {
  await admin('CreateTopic', { name: 'spread', queueCount: 50 })
  for (let n = 0; n < 300; n++) await client.send('spread', { body: `event ${n}` })
  const page = await open('#/topics/spread')
  await page.getByText('event 299').waitFor()
  const numbers = (await previews(page)).map((text) => Number(text.replace('event', '')))
  // Messages of one millisecond can be in either order.
  expect(numbers).toHaveLength(50)
  expect(Math.min(...numbers)).toBeGreaterThan(245)
})

test('a link to a page of the queues opens the queues, although it names no tab', async () => {
  await admin('CreateTopic', { name: 'wide', queueCount: 32 })
  const page = await open('#/topics/wide?page=2')
  await page.getByRole('table', { name: 'Queues' }).getByText('broker-b').first().waitFor()
  expect(await page.getByRole('table', { name: 'Queues' }).locator('tbody tr').count()).toBe(14)
})

test('a user whose read of the messages is refused sees the rest of the topic', async () => {
  const user = await app.cluster.createUser('observer', { 'Topic:*': ['Get', 'List'] })
  const page = await open('#/topics', { user })
  // Get on a topic allows both its description and its messages, so no policy causes this refusal.
  await page.route('**/message-tail', (route) =>
    route.fulfill({ status: 403, json: { error: { code: 'FORBIDDEN', message: 'no', outcome: 'none' } } }),
  )
  await page.getByRole('link', { name: LONG_TOPIC }).click()
  await page.getByText('Permission denied').waitFor()
  expect(await stat(page, 'Messages').innerText()).toContain('12')
  expect(await stat(page, 'Retention').innerText()).toContain('3 d')
  await page.getByRole('link', { name: 'Queues', exact: true }).click()
  await page.getByRole('table', { name: 'Queues' }).waitFor()
})

test('the list and the header show the retention that is in effect', async () => {
  await admin('CreateTopic', { name: 'audit' })
  await admin('UpdateTopic', { name: 'audit', retentionMs: 90 * 86_400_000 })
  const page = await open('#/topics')
  const row = (name: string): Promise<string> => page.getByRole('row', { name }).innerText()
  expect(await row(LONG_TOPIC)).toMatch(/3 d\s+Kept until consumed\s+Size limit: 200(\.0)? GiB/)
  expect(await row('audit')).toMatch(/90 d\s+Guaranteed/)
  await page.getByRole('link', { name: LONG_TOPIC }).click()
  expect(await stat(page, 'Retention').innerText()).toMatch(/3 d\s+Size limit: 200(\.0)? GiB/)
  expect(await stat(page, 'Keep until consumed').innerText()).toContain('Yes')
  await page.getByRole('link', { name: 'Settings' }).last().click()
  await page.locator('.facts').getByText('3 d').waitFor()
})

test('the settings of a topic do not show an unlimited queue count as 0', async () => {
  const page = await open(`#/topics/${LONG_TOPIC}?tab=settings`)
  expect(await page.locator('.facts').innerText()).toMatch(/Write queue count\s+All\s+Read queue count\s+All/)
})

test("the parts of a group's lag have the names that the CLI gives them", async () => {
  const headings = async (route: string): Promise<string> =>
    (await open(route)).locator('main thead:visible').last().innerText()
  expect(await headings('#/groups')).toMatch(/Lag\s+In flight/)
  // The CLI's "in flight" includes the retries, so a figure without them needs another name.
  expect(await headings(`#/groups/${LONG_GROUP}`)).toMatch(/Waiting\s+First delivery\s+Retrying/)
})

test('a topic and a group chart their own rate and lag', async () => {
  await admin('CreateTopic', { name: 'parcels' })
  await admin('CreateSubscription', { group: 'shipping', topic: 'parcels' })
  const [topic, group] = [await open('#/topics/parcels?tab=charts'), await open('#/groups/shipping')]
  const expectLag = async (latest: string, max: string): Promise<void> => {
    for (const page of [topic, group])
      await expect.poll(() => figures(page, 'Lag'), WAIT).toEqual([latest, '0', expect.any(String), max])
  }
  await expectLag('0', '0')
  for (let n = 0; n < 3; n++) await client.send('parcels', { body: `${n}` })
  await expectLag('3', '3')
  expect((await figures(topic, 'Send rate'))[0]).toMatch(/^0\.0[56]\/s$/)
  const consumer = client.consumer({ topic: 'parcels', group: 'shipping' })
  for (let left = 3; left > 0;) {
    for (const message of await consumer.receive({ batchSize: 3 })) {
      await message.ack()
      left--
    }
  }
  await expectLag('0', '3')
  await expect.poll(async () => (await figures(group, 'Consume rate'))[0], WAIT).toMatch(/^0\.0[56]\/s$/)
  await topic.getByRole('link', { name: 'Topics' }).first().click()
  await topic.getByRole('link', { name: 'parcels' }).click()
  await topic.getByRole('link', { name: 'Rate and lag' }).click()
  await screenshot(topic, 'topic-charts')
  await screenshot(group, 'group-charts')
  await expectLag('0', '3')
})

test.for([
  { locale: 'en-US', colorScheme: 'light' },
  { locale: 'zh-CN', colorScheme: 'dark' },
  { locale: 'en-US', colorScheme: 'dark' },
  { locale: 'zh-CN', colorScheme: 'light' },
] as const)(
  'no table is clipped at 1280 px: $locale, $colorScheme',
  { timeout: 240_000 },
  async (options) => {
    const routes = {
      topics: '#/topics',
      groups: '#/groups',
      ...Object.fromEntries([
        ...['messages', 'queues', 'groups', 'subscriptions', 'forwards'].map((tab) => [
          `topic-${tab}`,
          `#/topics/${LONG_TOPIC}?tab=${tab}`,
        ]),
        ...['topics', 'queues', 'subscriptions'].map((tab) => [
          `group-${tab}`,
          `#/groups/${LONG_GROUP}?tab=${tab}`,
        ]),
      ]),
      tail: `#/messages?topic=${LONG_TOPIC}`,
      'by-id': `#/messages?by=id&id=${longMessageId}`,
      message: `#/messages/${LONG_TOPIC}/${longMessageId}`,
    }
    const page = await open('#/topics', options)
    await page.route('**/api/{view,rpc}/**', async (route) => {
      // The trace of a message needs its real offset.
      if (route.request().url().endsWith('/view/message')) return route.continue()
      const response = await route.fetch().catch(() => undefined)
      const text = await response?.text().catch(() => undefined)
      // A navigation cancels the polls of the previous page.
      if (response && text) await route.fulfill({ response, json: JSON.parse(text, widen) })
    })
    for (const [name, route] of Object.entries<string>(routes)) {
      await page.goto('about:blank')
      await page.goto(`${app.cluster.url()}${route}`)
      await page.locator('.table-scroll').first().waitFor()
      const hidden = await page.evaluate<number>(
        `Math.max(...[...document.querySelectorAll('html, .table-scroll')].map((one) => one.scrollWidth - one.clientWidth))`,
      )
      expect.soft(hidden, `hidden pixels of ${name}`).toBe(0)
      await screenshot(page, `laptop-${name}-${options.locale}-${options.colorScheme}`)
    }
    await page.goto(`${app.cluster.url()}#/topics/${LONG_TOPIC}`)
    await page
      .getByRole('button', { name: /"note"/ })
      .first()
      .click()
    await page.getByRole('dialog').locator('pre').waitFor()
    await screenshot(page, `laptop-body-${options.locale}-${options.colorScheme}`)
  },
)

test('the list shows the lowest retention if the broker groups differ', async () => {
  await app.cluster.call('dledger.v1.Settings/Change', {
    changes: [{ scope: 'group', key: 'retention.hours', value: 48 }],
    acceptDataLoss: true,
    brokerGroups: ['broker-b'],
  })
  const page = await open('#/topics')
  expect(await page.getByRole('row', { name: 'refunds' }).innerText()).toMatch(/2 d\s.*broker groups differ/)
})

test('the charts have a gap while a broker group does not answer', async () => {
  const pages = [await open(`#/topics/${LONG_TOPIC}?tab=charts`), await open(`#/groups/${LONG_GROUP}`)]
  for (const page of pages) await expect.poll(async () => (await figures(page, 'Lag'))[0], WAIT).toBe('12')
  await app.cluster.joined.group(1).member(1).signal('SIGKILL')
  for (const page of pages)
    await expect.poll(() => figures(page, 'Lag'), WAIT).toEqual(['unknown', '12', '12', '12'])
})
