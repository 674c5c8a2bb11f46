/** Topics, consumer groups and clients in Chromium, on two broker groups with authentication. */
import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { RemotingClient } from '../../../src/frontends/classic/client.ts'
import { ADMIN, WAIT } from './support/cluster.ts'
import { accessibilityViolations, screenshot, useConsole } from './support/console.ts'

const app = useConsole({ groups: 2, auth: true })
const HEART_BEAT = 34

const open = (route: string): Promise<Page> => app.open(route, { user: ADMIN })
const admin = (method: string, request: object): Promise<unknown> =>
  app.cluster.call(`dledger.v1.Admin/${method}`, request)
const button = (within: Page | Locator, name: string): Locator =>
  within.getByRole('button', { name, exact: true })
const field = (page: Page, name: string): Locator =>
  page.getByRole('dialog').getByLabel(name, { exact: true })
const submit = (page: Page, name: string): Promise<void> => button(page.getByRole('dialog'), name).click()
const stat = (page: Page, label: string): Promise<string> =>
  page
    .locator('.stat', { has: page.getByText(label, { exact: true }) })
    .locator('.stat-value')
    .innerText()

test('a user creates a topic, sends a message to it and edits it', async () => {
  const page = await open('#/topics')
  await button(page, 'Create topic').click()
  await field(page, 'Name').fill('pay ments')
  await field(page, 'Type').selectOption('FIFO')
  await submit(page, 'Create')
  await page.getByRole('alert').getByText('invalid topic name').waitFor()
  await field(page, 'Name').fill('payments')
  await screenshot(page, 'topic-create')
  await submit(page, 'Create')
  await button(page, 'Send a test message').click()
  await field(page, 'Body').fill('你好')
  await field(page, 'Message group').fill('ann')
  await field(page, 'Tag').fill('paid')
  await field(page, 'Keys').fill('a, b')
  await field(page, 'Properties').fill('region=eu=west')
  await submit(page, 'Send')
  const link = await page.getByRole('link', { name: 'View message' }).getAttribute('href')
  await screenshot(page, 'topic-send')
  expect(await accessibilityViolations(page)).toEqual([])
  const messageId = link?.replace('#/messages/payments/', '')
  expect(await app.cluster.call('dledger.v1.Query/GetMessage', { messageId, withBody: true })).toMatchObject({
    messages: [
      {
        body: Buffer.from('你好'),
        messageGroup: 'ann',
        tag: 'paid',
        keys: ['a', 'b'],
        properties: { region: 'eu=west' },
      },
    ],
  })
  await page.keyboard.press('Escape')
  await button(page, 'Edit').click()
  await field(page, 'Retention').fill('90m')
  await submit(page, 'Save')
  await expect.poll(() => stat(page, 'Retention'), WAIT).toBe('1 h 30 min')
  expect(await stat(page, 'Messages')).toBe('1')
  await screenshot(page, 'topic')
  await page.goto(`${app.cluster.url()}#/topics?sort=-size`)
  await page.getByRole('row', { name: /^payments .* [1-9]\d+ B .*\/s/ }).waitFor()
  await screenshot(page, 'topics')
})

test('an edit of a group keeps the settings that the user did not change', async () => {
  const page = await open('#/groups')
  await button(page, 'Create group').click()
  await field(page, 'Name').fill('audit')
  await field(page, 'Delays').fill('1500ms, 2m')
  await field(page, 'Priority factor').fill('0')
  await screenshot(page, 'group-create')
  await submit(page, 'Create')
  await button(page, 'Edit').click()
  await field(page, 'Delivery attempts').fill('5')
  await submit(page, 'Save')
  await page.getByText('Saved audit.').waitFor()
  expect(await admin('DescribeGroup', { name: 'audit' })).toMatchObject({
    summary: { attemptsMax: 5, backoffDelaysMs: [1_500, 120_000], priorityFactor: 0 },
  })
})

test('a reset shows its preview first, and a change of the form discards the preview', async () => {
  await admin('CreateTopic', { name: 'orders', queueCount: 2 })
  await admin('CreateGroup', { name: 'billing', start: 'earliest' })
  const client = await app.cluster.client()
  for (let n = 0; n < 6; n++) await client.send('orders', { body: `order ${n}` })
  await admin('ResetOffsets', { group: 'billing', topic: 'orders', to: 'earliest' })
  const page = await open('#/groups/billing')
  await expect.poll(() => stat(page, 'Lag'), WAIT).toBe('6')
  expect(await stat(page, 'Lag in time')).toMatch(/^\d/)
  await screenshot(page, 'group')
  expect(await accessibilityViolations(page)).toEqual([])
  await page.getByText('Diagnosis').click()
  await page.getByText('No consumer is connected').waitFor()
  await button(page, 'Reset offsets').click()
  await submit(page, 'Preview')
  await page.getByText('changes from 6 to 6').waitFor()
  await field(page, 'Reset to').selectOption('latest')
  await submit(page, 'Preview')
  await page.getByText('changes from 6 to 0').waitFor()
  await screenshot(page, 'group-reset')
  expect(await admin('DescribeGroup', { name: 'billing' })).toMatchObject({ summary: { lag: 6 } })
  expect(await button(page.getByRole('dialog'), 'Reset offsets').isDisabled()).toBe(true)
  await field(page, 'I have checked these changes').check()
  await submit(page, 'Reset offsets')
  await expect.poll(() => stat(page, 'Lag'), WAIT).toBe('0')
})

test.each([
  ['topic', 'Topic'],
  ['group', 'Group'],
])('deleting a %s asks for its name first', async (noun, kind) => {
  await admin(`Create${kind}`, { name: 'obsolete' })
  const page = await open(`#/${noun}s/obsolete`)
  await button(page, 'Delete').click()
  await page.getByRole('dialog').getByText('Unconsumed messages: 0.').waitFor()
  await field(page, 'Type obsolete to confirm').fill('obsolet')
  expect(await button(page, `Delete ${noun}`).isDisabled()).toBe(true)
  await admin(`Describe${kind}`, { name: 'obsolete' })
  await field(page, 'Type obsolete to confirm').fill('obsolete')
  await submit(page, `Delete ${noun}`)
  await page.getByText('Deleted obsolete.').waitFor()
  await expect(admin(`Describe${kind}`, { name: 'obsolete' })).rejects.toThrow('does not exist')
})

test('a client id with markup stays text', async () => {
  using classic = await RemotingClient.connect(app.cluster.group.member(1).endpoint, { user: ADMIN })
  const heartbeat = {
    clientID: '<img src=x onerror=alert(1)>\u202E',
    producerDataSet: [{ groupName: 'shop' }],
    consumerDataSet: [],
  }
  const reply = await classic.request({ code: HEART_BEAT, body: Buffer.from(JSON.stringify(heartbeat)) })
  expect(reply.code).toBe(0)
  const page = await open('#/clients?protocol=remoting')
  await page.getByRole('cell', { name: '<img src=x onerror=alert(1)>\\u202E' }).waitFor()
  expect(await page.locator('table img').count()).toBe(0)
  await screenshot(page, 'clients')
})

test('a read-only user sees what the policy allows, and cannot create, send or delete', async () => {
  await admin('CreateTopic', { name: 'public-news' })
  await admin('CreateTopic', { name: 'salaries' })
  const user = await app.cluster.createUser('reader', { 'Topic:public-*': ['Get', 'List'] })
  const page = await app.open('#/topics', { user })
  const expectRefusal = async (): Promise<void> => {
    await page.getByRole('dialog').getByText('Permission denied').waitFor()
    await page.keyboard.press('Escape')
  }
  await page.getByRole('link', { name: 'public-news' }).waitFor()
  expect(await page.locator('tbody tr').count()).toBe(1)
  await button(page, 'Create topic').click()
  await field(page, 'Name').fill('public-more')
  await submit(page, 'Create')
  await expectRefusal()
  await page.getByRole('link', { name: 'public-news' }).click()
  await button(page, 'Send a test message').click()
  await field(page, 'Body').fill('hello')
  await submit(page, 'Send')
  await expectRefusal()
  await button(page, 'Delete').click()
  await field(page, 'Type public-news to confirm').fill('public-news')
  await submit(page, 'Delete topic')
  await expectRefusal()
  expect(await admin('DescribeTopic', { name: 'public-news' })).toMatchObject({
    summary: { messageCount: 0 },
  })
})

test("a user creates a subscription on a topic's page, and changes and deletes it on the group's page after a preview", async () => {
  await admin('CreateTopic', { name: 'invoices', queueCount: 1 })
  const page = await open('#/topics/invoices?tab=subscriptions')
  await button(page, 'Create subscription').click()
  await field(page, 'Consumer group').fill('archive')
  await field(page, 'Start').selectOption('earliest')
  await submit(page, 'Create')
  await page.getByText('The backlog stays unless the group is absent').waitFor()
  await page.getByRole('row', { name: /^archive 0 .* Earliest Never/ }).waitFor()
  await screenshot(page, 'topic-subscriptions')
  expect(await accessibilityViolations(page)).toEqual([])
  await page.goto(`${app.cluster.url()}#/groups/archive?tab=subscriptions`)
  await admin('UpdateTopic', { name: 'invoices', keepUnconsumed: true })
  const row = page.getByRole('row', { name: /^invoices/ })
  await button(row, 'Keep nothing').click()
  await page.getByRole('dialog').getByText('keeps them for a first reader').waitFor()
  await submit(page, 'Keep nothing')
  await row.getByText('Set to keep nothing').waitFor()
  await button(row, 'Keep messages').click()
  await submit(page, 'Keep messages')
  await row.getByText('Until consumed').waitFor()
  await button(row, 'Delete').click()
  await page.getByRole('dialog').getByText('Released to retention').waitFor()
  await screenshot(page, 'subscription-delete')
  await submit(page, 'Delete')
  await page.getByText('No subscriptions').waitFor()
})

test('a list is marked as partial while a broker group is down', async () => {
  await admin('CreateTopic', { name: 'survivor' })
  await admin('CreateSubscription', { group: 'leaver', topic: 'survivor' })
  await app.cluster.joined.group(1).member(1).signal('SIGKILL')
  const page = await open('#/topics?q=surv')
  await page.getByText('Broker group broker-b did not answer').waitFor()
  expect(await page.locator('tbody tr').allInnerTexts()).toEqual([expect.stringContaining('survivor')])
  await screenshot(page, 'topics-partial')
})

test('the deletion of a subscription warns of the broker group that is down', async () => {
  const page = await open('#/topics/survivor?tab=subscriptions')
  await button(page.getByRole('row', { name: /^leaver/ }), 'Delete').click()
  await submit(page, 'Delete')
  await page.getByText('it deletes the subscription when it returns').waitFor()
})
