/** The JMS and AMQP page, with a client whose id and names look like markup. */
import { expect, test } from 'vitest'
import {
  connectApplication,
  durableTopic,
  openConsumer,
  sendTexts,
} from '../../support/clients/amqp-application.ts'
import { WAIT } from './support/cluster.ts'
import { accessibilityViolations, screenshot, useConsole } from './support/console.ts'

const MARKUP = '<img src=x>/?#%41\u202e'
const SHOWN = '<img src=x>/?#%41\\u202E'

const app = useConsole({ amqp: true, config: { amqp: { autoCreateTopics: true } } })

test('queues, a subscription and a connection are shown as text, deleted and disconnected', async () => {
  const connection = await connectApplication(app.cluster.group.member(1), MARKUP)
  await openConsumer(connection, '<b>audit', durableTopic('prices'))
  for (const address of ['<b>idle', 'orders.in']) await openConsumer(connection, address, { address })
  await sendTexts(connection, 'orders.in', 'one')

  const page = await app.open('#/amqp?tab=queues')
  const links = page.locator('tbody a')
  const dialog = page.getByRole('dialog')
  const press = async (name: string): Promise<void> => {
    expect(await page.locator('main :is(img, b)').count()).toBe(0)
    expect(await accessibilityViolations(page)).toEqual([])
    await page.getByRole('button', { name, exact: true }).click()
    await dialog.getByRole('button', { name, exact: true }).click()
    await dialog.waitFor({ state: 'detached' })
  }
  await expect.poll(() => links.allInnerTexts(), WAIT).toEqual(['<b>idle', 'orders.in'])
  await page.getByRole('button', { name: 'Most waiting' }).click()
  await expect.poll(() => links.allInnerTexts(), WAIT).toEqual(['orders.in', '<b>idle'])
  expect((await page.getByRole('columnheader').allInnerTexts()).slice(-4, -1)).toEqual([
    'Lag',
    'Waiting',
    'In flight',
  ])
  await links.first().click()
  await page.getByRole('heading', { name: 'JMS_QUEUE_orders.in' }).waitFor()
  await page.getByRole('link', { name: 'orders.in', exact: true }).waitFor()
  await page.goBack()

  await page.getByRole('link', { name: 'Subscriptions', exact: true }).click()
  await page.getByRole('cell', { name: SHOWN }).waitFor()
  await screenshot(page, 'amqp-subscriptions')
  await press('Delete')
  await page.getByText('No subscriptions').waitFor()

  await page.getByRole('link', { name: 'Connections', exact: true }).click()
  await page.getByRole('link', { name: SHOWN }).click()
  await page.getByRole('heading', { name: SHOWN }).waitFor()
  await page.getByRole('cell', { name: '<b>idle' }).waitFor()
  await screenshot(page, 'amqp-connection')
  await press('Disconnect')
  await page.getByText('No connections').waitFor()
  await expect.poll(() => connection.is_open(), WAIT).toBe(false)
})
