/** The MQTT page, with clients whose ids, names and payloads look like markup. */
import { expect, test } from 'vitest'
import { connectDevice } from '../../support/clients/mqtt-device.ts'
import { WAIT } from './support/cluster.ts'
import { accessibilityViolations, screenshot, useConsole } from './support/console.ts'

const MARKUP = '<img src=x>/?#%41\u202e'
const SHOWN = '<img src=x>/?#%41\\u202E'

const app = useConsole({ mqtt: true })

test('a session is found through its filter, shown as text, disconnected and deleted', async () => {
  const member = app.cluster.group.member(1)
  const away = await connectDevice(member, 'away')
  await away.subscribeAsync('orders/#', { qos: 1 })
  await away.endAsync()
  const device = await connectDevice(member, MARKUP)
  await device.subscribeAsync('<b>/+', { qos: 1 })
  await device.publishAsync('orders/1', 'new', { qos: 1 })

  const page = await app.open('#/mqtt')
  const rows = page.locator('tbody tr')
  await page.getByRole('button', { name: 'Most waiting' }).click()
  await expect.poll(() => rows.locator('a').allInnerTexts(), WAIT).toEqual(['away', SHOWN])
  await page.getByText('1 connected').waitFor()
  expect((await page.getByRole('columnheader').allInnerTexts()).slice(-4, -1)).toEqual([
    'Lag',
    'Waiting',
    'In flight',
  ])
  expect((await rows.first().getByRole('cell').allInnerTexts()).slice(-4, -1)).toEqual(['1', '1', '0'])
  await screenshot(page, 'mqtt-sessions')
  expect(await accessibilityViolations(page)).toEqual([])
  await page.getByRole('link', { name: 'Filters and shares' }).click()
  await page.getByRole('link', { name: '<b>/+' }).click()
  await expect.poll(() => rows.locator('a').allInnerTexts(), WAIT).toEqual([SHOWN])
  await rows.locator('a').click()
  await page.getByRole('heading', { name: SHOWN }).waitFor()
  await page.getByRole('cell', { name: '<b>/+' }).waitFor()
  expect(await page.locator('main :is(img, b)').count()).toBe(0)
  await screenshot(page, 'mqtt-session')

  for (const name of ['Disconnect', 'Delete']) {
    await page.getByRole('button', { name, exact: true }).click()
    await page.getByRole('dialog').getByRole('button', { name, exact: true }).click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    await expect.poll(() => device.connected, WAIT).toBe(false)
  }
  await expect.poll(() => rows.locator('a').allInnerTexts(), WAIT).toEqual(['away'])
})

test('retained messages are paged, read as text, and deleted by filter', async () => {
  const device = await connectDevice(app.cluster.group.member(1), 'lamp', { properties: {} })
  const options = { qos: 1, retain: true, properties: { userProperties: { '<b>': 'v' } } } as const
  const names = ['<b>/state', ...Array.from({ length: 55 }, (_, n) => `home/${100 + n}`)]
  await Promise.all(names.map((name) => device.publishAsync(name, MARKUP, options)))
  await device.endAsync()

  const page = await app.open('#/mqtt?tab=retained')
  const links = page.locator('tbody a')
  await page.getByRole('button', { name: 'Next page' }).click()
  await expect.poll(() => links.allInnerTexts(), WAIT).toEqual(names.slice(50))
  await page.getByRole('searchbox').fill('home/#')
  await expect.poll(() => links.allInnerTexts(), WAIT).toEqual(names.slice(1, 51))
  await page.getByRole('button', { name: 'Delete matches' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByText('home/#: 55.').waitFor()
  await dialog.getByRole('textbox').fill('home/#')
  await dialog.getByRole('button', { name: 'Delete' }).click()
  await dialog.waitFor({ state: 'detached' })
  await page.getByRole('searchbox').fill('')
  await expect.poll(() => links.allInnerTexts(), WAIT).toEqual(['<b>/state'])

  await links.click()
  expect(await page.locator('.code-block').innerText()).toBe(SHOWN)
  await page.getByRole('cell', { name: '<b>' }).waitFor()
  expect(await page.locator('main :is(img, b)').count()).toBe(0)
  await screenshot(page, 'mqtt-retained')
  expect(await accessibilityViolations(page)).toEqual([])
  await page.getByRole('button', { name: 'Delete' }).click()
  await dialog.getByRole('button', { name: 'Delete' }).click()
  await page.getByText('No retained messages').waitFor()
})
