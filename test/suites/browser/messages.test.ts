/** The pages for messages, dead letters, delayed messages, transactions and ledgers, on two broker groups. */
import { readFile } from 'node:fs/promises'
import type { Locator, Page } from 'playwright-core'
import { beforeAll, expect, test } from 'vitest'
import type { Client } from '../../../src/client/index.ts'
import { ADMIN, WAIT } from './support/cluster.ts'
import { accessibilityViolations, screenshot, useConsole } from './support/console.ts'
import { seedDemo } from './support/demo.ts'

const MARKUP = '<img/src=x/onerror=alert(1)>'
const FORMULA = '=SUM(1,2)'

const app = useConsole({ groups: 2, auth: true })
let client: Client
let orderId: string

beforeAll(async () => {
  orderId = (await seedDemo(app.cluster)).messageId
  client = await app.cluster.client()
})

function open(route: string): Promise<Page> {
  return app.open(route, { user: ADMIN })
}

function rowsOf(page: Page): Locator {
  return page.locator('tbody tr')
}

async function expectRows(page: Page, count: number): Promise<void> {
  await expect.poll(() => rowsOf(page).count(), WAIT).toBe(count)
}

async function downloaded(page: Page, button: Locator): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent('download'), button.click()])
  return readFile(await download.path())
}

/** Creates a topic and a group of this name in one broker group, and turns the bodies into its dead letters. */
async function deadLetters(name: string, messages: Parameters<Client['sendBatch']>[1]): Promise<void> {
  await app.cluster.call('dledger.v1.Admin/CreateTopic', { name, queueCount: 1, brokerGroups: ['broker-b'] })
  await app.cluster.call('dledger.v1.Admin/CreateGroup', { name, start: 'earliest', attemptsMax: 1 })
  const consumer = client.consumer({ topic: name, group: name })
  for (const [index, message] of messages.entries()) {
    await client.send(name, message)
    await (await consumer.receive({ waitMs: 20_000 }))[0]?.changeInvisible(0)
    const count = async (): Promise<number> =>
      (await app.cluster.call('dledger.v1.Admin/DescribeTopic', { name: `%DLQ%${name}` }))['summary']
        .messageCount
    await expect.poll(count, WAIT).toBe(index + 1)
  }
}

test('a message is found by key and by id, and its page has its body and trace', async () => {
  const page = await open('#/messages?by=key')
  await page.getByLabel('Topic', { exact: true }).fill('orders')
  await page.getByLabel('Key', { exact: true }).fill('order-1000')
  await page.keyboard.press('Enter')
  await page.getByRole('link', { name: orderId }).waitFor()
  await page.getByRole('link', { name: 'By id' }).click()
  await page.getByLabel('Message id').fill(orderId)
  await page.keyboard.press('Enter')
  await page.getByRole('link', { name: orderId }).click()
  await page.getByRole('list', { name: 'Timeline' }).getByText('Acknowledged').waitFor()
  expect(await page.locator('pre').innerText()).toContain('"id": "order-1000"')
  expect(await accessibilityViolations(page)).toEqual([])
  await screenshot(page, 'message')
})

test('a time range is paged without gaps across queues and broker groups', async () => {
  const page = await open('#/messages?topic=orders&by=time&from=1000')
  await expectRows(page, 25)
  await screenshot(page, 'messages-time')
  const first = await page.locator('.message-id').allInnerTexts()
  await page.getByRole('button', { name: 'Next page' }).click()
  await expectRows(page, 15)
  expect(new Set([...first, ...(await page.locator('.message-id').allInnerTexts())]).size).toBe(40)
  await page.getByRole('button', { name: 'Previous page' }).click()
  await expectRows(page, 25)
})

test('the tail shows new messages, and counts those that it skips after a pause', async () => {
  const page = await open('#/messages?topic=page-views')
  await page.getByText('Waiting for messages').waitFor()
  await client.send('page-views', { body: 'GET /first' })
  await page.getByText('GET /first').waitFor()
  await page.getByRole('button', { name: 'Pause' }).click()
  await page.getByText('Paused').waitFor()
  await Promise.all(Array.from({ length: 100 }, (_, n) => client.send('page-views', { body: `GET /${n}` })))
  await page.getByRole('button', { name: 'Resume' }).click()
  await page.getByText(/Messages skipped: \d+/).waitFor()
  await screenshot(page, 'messages-tail')
})

test('a binary body of 4 MiB is shown in parts and downloads unchanged', async () => {
  const body = Buffer.alloc(4 * 1024 * 1024, Buffer.from([0xff, 0, 1]))
  const { messageId } = await client.send('inventory-updates', { body })
  const page = await open(`#/messages/inventory-updates/${messageId}`)
  await page.getByText('Part 1 of 512').waitFor()
  expect(await page.locator('pre').innerText()).toMatch(/^00000000 {2}ff 00 01 ff/)
  await screenshot(page, 'message-binary')
  expect((await downloaded(page, page.getByRole('button', { name: 'Download body' }))).equals(body)).toBe(
    true,
  )
})

test('redriven dead letters reach their consumer again: a selected one, up to a row, then all', async () => {
  await deadLetters('retried', [{ body: 'one' }, { body: 'picked' }, { body: 'two' }, { body: 'three' }])
  const consumer = client.consumer({ topic: 'retried', group: 'retried' })
  const consume = async (count: number): Promise<string[]> => {
    const bodies: string[] = []
    while (bodies.length < count) {
      const messages = await consumer.receive({ batchSize: 32, waitMs: 20_000 })
      await Promise.all(messages.map((message) => message.ack()))
      bodies.push(...messages.map(({ body }) => Buffer.from(body).toString()))
    }
    return bodies.sort()
  }
  const page = await open('#/dead-letters')
  await page.getByRole('link', { name: 'retried' }).click()
  await page.getByRole('checkbox').nth(1).check()
  await screenshot(page, 'dead-letters-selected')
  await page.getByRole('button', { name: 'Redrive selected' }).click()
  await page
    .getByRole('dialog', { name: 'Redrive 1 dead letter?' })
    .getByRole('button', { name: 'Redrive' })
    .click()
  expect(await consume(1)).toEqual(['picked'])
  await expectRows(page, 3)
  await page.getByRole('button', { name: 'Redrive up to this one' }).nth(1).click()
  await screenshot(page, 'dead-letters-redrive')
  await page
    .getByRole('dialog', { name: 'Redrive 2 dead letters?' })
    .getByRole('button', { name: 'Redrive' })
    .click()
  await page.getByText('Redrove 2 dead letters to retried').waitFor()
  expect(await consume(2)).toEqual(['one', 'two'])
  await expectRows(page, 1)
  await page.getByRole('button', { name: 'Redrive all' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Redrive' }).click()
  await page.getByText('No dead letters').waitFor()
  expect(await consume(1)).toEqual(['three'])
})

test('markup and formulas stay text in the page and in the exports', async () => {
  await deadLetters('hostile', [
    { body: `${MARKUP}\u202E`, keys: [MARKUP], properties: { [MARKUP]: MARKUP } },
    { body: FORMULA, keys: ['@key'], tag: '+tag' },
  ])
  const page = await open('#/dead-letters/hostile')
  await page.getByText(`${MARKUP}\\u202E`).waitFor()
  expect(await page.locator('main img').count()).toBe(0)
  await page.getByRole('button', { name: 'Export' }).click()
  const csv = (await downloaded(page, page.getByRole('button', { name: 'Download' }))).toString()
  expect(csv.startsWith('\uFEFF"messageId"')).toBe(true)
  expect(csv).toContain(`"'+tag","'@key","","",,"{}","utf8","'${FORMULA}"\r\n`)
  await page.getByRole('button', { name: 'Export' }).click()
  await page.getByRole('button', { name: 'NDJSON' }).click()
  const lines = (await downloaded(page, page.getByRole('button', { name: 'Download' })))
    .toString()
    .trim()
    .split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { originalTopic: 'hostile', brokerGroup: 'broker-b', properties: { [MARKUP]: MARKUP } },
    { body: FORMULA },
  ])
  await page.locator('.message-id').first().click()
  await page.getByRole('list', { name: 'Timeline' }).getByText('Dead-lettered').waitFor()
  expect(await page.getByText(MARKUP).count()).toBe(4)
  expect(await page.locator('main img').count()).toBe(0)
  await page.goto(`${app.cluster.url()}#/messages?topic=hostile&by=text`)
  await page.getByLabel('Text', { exact: true }).fill(MARKUP)
  await page.keyboard.press('Enter')
  await page.getByText('Messages searched for this page: 2. The search is complete.').waitFor()
  await expectRows(page, 1)
  await screenshot(page, 'messages-text')
  expect(await page.locator('main img').count()).toBe(0)
})

test('a user sees no bodies without Get, and cannot redrive without Update', async () => {
  const user = await app.cluster.createUser('viewer', {
    'Topic:*': ['List'],
    'Group:mailer': ['Get', 'List'],
  })
  const page = await app.open(`#/messages/orders/${orderId}`, { user })
  for (const route of ['', '#/messages?topic=orders', '#/delayed/cart-reminders', '#/ledgers/audit-log']) {
    if (route !== '') await page.goto(app.cluster.url() + route)
    // The previous page's refusal must not satisfy the wait.
    await page.reload()
    await page.getByText('Permission denied').waitFor()
    expect(await page.locator('pre, .message-preview').count()).toBe(0)
  }
  await page.goto(`${app.cluster.url()}#/dead-letters/mailer`)
  await expectRows(page, 6)
  expect(await accessibilityViolations(page)).toEqual([])
  await screenshot(page, 'dead-letters')
  await page.getByRole('button', { name: 'Redrive all' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Redrive' }).click()
  await page.getByRole('dialog').getByText('Permission denied').waitFor()
  const { summary } = await app.cluster.call('dledger.v1.Admin/DescribeTopic', { name: '%DLQ%mailer' })
  expect(summary.messageCount).toBe(6)
})

test('pending delayed messages are counted and listed', async () => {
  const page = await open('#/delayed')
  await page
    .getByRole('row', { name: 'cart-reminders' })
    .getByRole('cell', { name: '8', exact: true })
    .waitFor()
  await screenshot(page, 'delayed')
  await page.getByRole('link', { name: 'cart-reminders' }).click()
  await expectRows(page, 8)
  await screenshot(page, 'delayed-topic')
  await page.locator('.message-id').first().click()
  await page.getByText('This delayed message is due at').waitFor()
  expect(await page.locator('pre').innerText()).toContain('cart-310')
})

test('a committed transaction is delivered, and one that is rolled back is not', async () => {
  const page = await open('#/transactions')
  await expectRows(page, 3)
  await screenshot(page, 'transactions')
  await page.getByRole('button', { name: 'Roll back' }).first().click()
  await page.getByRole('dialog').getByRole('button', { name: 'Roll back' }).click()
  await expectRows(page, 2)
  await page.locator('.message-id').first().click()
  const shown = JSON.parse(await page.locator('pre').innerText())
  await screenshot(page, 'transaction')
  await page.getByRole('button', { name: 'Commit' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Commit' }).click()
  await expectRows(page, 1)
  const { messages } = await app.cluster.call('dledger.v1.Query/BrowseMessages', {
    topic: 'refunds',
    withBody: true,
  })
  expect(messages.map(({ body }: { body: Uint8Array }) => JSON.parse(Buffer.from(body).toString()))).toEqual([
    shown,
  ])
})

test('the entries of a ledger are paged and opened', async () => {
  const page = await open('#/ledgers')
  await page.getByRole('link', { name: 'audit-log' }).click()
  await page.getByRole('link', { name: '30', exact: true }).waitFor()
  await screenshot(page, 'ledger')
  await page.getByRole('button', { name: 'Previous page' }).click()
  await page.getByRole('link', { name: '1', exact: true }).click()
  expect(await page.getByRole('dialog').locator('pre').innerText()).toContain('"sku": "SKU-400"')
})

test('a ledger shows its snapshot, and the label of its writer as text', async () => {
  const ledger = client.ledger('store')
  await ledger.create()
  const { lastIndex, appendedAt } = await ledger.append(['a', 'b'])
  await ledger.saveSnapshot({ index: lastIndex, appendedAtMs: appendedAt.getTime() }, 'state')
  await using writer = await ledger.lead({ label: MARKUP, leaseMs: 60_000 })
  const page = await open('#/ledgers')
  await rowsOf(page).filter({ hasText: MARKUP }).getByRole('link', { name: 'store' }).click()
  await page.getByText(String(writer.token)).waitFor()
  const [election, snapshot] = await page.locator('.facts').allInnerTexts()
  expect(election).toContain(MARKUP)
  expect(snapshot).toMatch(/Index\s+2\s+Size\s+5\sB/)
})

test.for([
  { name: 'rooms', messageType: 5, field: 'Lite topic', value: 'room-7' },
  { name: 'urgent', messageType: 6, field: 'Priority', value: '3' },
])('the page of a message has its $field', async ({ name, messageType, field, value }) => {
  await app.cluster.call('dledger.v1.Admin/CreateTopic', { name, messageType })
  const page = await open(`#/topics/${name}`)
  await page.getByRole('button', { name: 'Send a test message' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Body').fill('text')
  await dialog.getByLabel(field).fill(value)
  await page.keyboard.press('Enter')
  await page.getByRole('link', { name: 'View message' }).click()
  expect(await page.locator(`dt:text-is("${field}") + dd`).innerText()).toBe(value)
})

test('a search for an offset message id says which id to enter', async () => {
  const page = await open('#/messages?by=id&id=7F00000100002AA90000009000000001')
  await page.getByText('No messages found').waitFor()
  expect(await page.locator('.empty').innerText()).toContain('not its offsetMsgId')
})
