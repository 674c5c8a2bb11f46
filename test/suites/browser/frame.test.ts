/** What surrounds every page: keyboard use, language, theme, narrow windows, unknown routes and a lost member. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { WAIT } from './support/cluster.ts'
import { accessibilityViolations, screenshot, useConsole } from './support/console.ts'

const app = useConsole()

function focused(page: Page): Promise<string> {
  return page.evaluate(
    `document.activeElement.getAttribute('aria-label') ?? (document.activeElement.id || document.activeElement.textContent)`,
  )
}

test('the keyboard reaches the content, the search, the help and any topic', async () => {
  for (const name of ['orders', 'back-orders'])
    await app.cluster.call('dledger.v1.Admin/CreateTopic', { name })
  const page = await app.open('#/access')
  await page.getByText('Authentication is not enforced').waitFor()
  await page.getByText('No users yet').waitFor()
  await page.keyboard.press('Tab')
  expect(await focused(page)).toBe('Skip to content')
  await page.keyboard.press('Enter')
  expect(await focused(page)).toBe('main')
  await page.keyboard.press('Tab')
  await page.keyboard.press('?')
  await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor()
  await page.keyboard.press('Escape')
  await expect.poll(() => focused(page), WAIT).toBe('Create user')
  await page.keyboard.press('/')
  expect(await focused(page)).toBe('Search users')

  await page.keyboard.press('Control+k')
  await page.getByRole('combobox').fill('ORD')
  await page.getByRole('option', { name: 'back-orders' }).waitFor()
  await screenshot(page, 'palette')
  expect(await accessibilityViolations(page)).toEqual([])
  await page.keyboard.press('Enter')
  await expect.poll(() => page.url(), WAIT).toMatch(/#\/topics\/orders$/)
})

test('/ reaches the search form of the Messages page, and going back closes the palette', async () => {
  const page = await app.open('#/clients')
  await page.getByRole('link', { name: 'Messages', exact: true }).click()
  await page.getByRole('link', { name: 'By id' }).click()
  await page.getByLabel('Message id').waitFor()
  await page.keyboard.press('/')
  await page.keyboard.type('0A')
  expect(await page.getByLabel('Message id').inputValue()).toBe('0A')
  await page.keyboard.press('Control+k')
  await page.getByRole('dialog').waitFor()
  await page.evaluate('history.go(-2)')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
})

test('language and theme follow the browser until the user selects them', async () => {
  const page = await app.open('#/access', { locale: 'zh-CN', colorScheme: 'dark' })
  const root = async (): Promise<unknown[]> => [
    await page.locator('html').getAttribute('lang'),
    await page.locator('html').getAttribute('data-theme'),
    await page.title(),
  ]
  await expect.poll(root, WAIT).toEqual(['zh-CN', 'dark', '用户与策略 · dledger'])
  await page.getByText('暂无用户').waitFor()
  await screenshot(page, 'chinese')
  await page.getByRole('button', { name: 'English' }).click()
  await page.getByText('No users yet').waitFor()
  await page.getByRole('button', { name: 'Theme: system' }).click()
  await page.getByRole('button', { name: 'Theme: dark' }).click()
  await page.reload()
  await expect.poll(root, WAIT).toEqual(['en', 'light', 'Users and policies · dledger'])
})

test('a narrow window has a menu and does not scroll sideways, and an unknown route says so', async () => {
  const page = await app.open('#/constructor/%E0', { viewport: { width: 375, height: 700 } })
  await page.getByRole('heading', { name: 'Page not found' }).waitFor()
  await page.getByRole('button', { name: 'Menu' }).click()
  await page.getByRole('link', { name: 'Configuration' }).click()
  await page.getByRole('table').waitFor()
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(375)
  expect(await accessibilityViolations(page)).toEqual([])
})

test('a table sorts and pages through the URL, and a search returns to the first page', async () => {
  const page = await app.open('#/config')
  await page.getByRole('button', { name: 'Next page' }).click()
  await page.getByText(/^51–\d+ of/).waitFor()
  await page.getByRole('button', { name: 'Key', exact: true }).click()
  await page.getByText(/^1–50 of/).waitFor()
  expect(await page.getByRole('row').count()).toBe(51)
  await page.getByRole('button', { name: 'Last page' }).click()
  await page.getByRole('searchbox').fill('no such key')
  await page.getByText('No matches').waitFor()
  expect(page.url()).toMatch(/#\/config\?sort=key&q=no\+such\+key$/)
})

test('a page that throws leaves the frame working', async () => {
  const page = await app.open('#/access')
  await page.route('**/DescribeConfig', (route) => route.fulfill({ json: { entries: null } }))
  await page.evaluate('window.reportError = () => {}')
  await page.getByRole('link', { name: 'Configuration' }).click()
  await page.getByRole('heading', { name: 'This page cannot be displayed' }).waitFor()
  await page.getByRole('link', { name: 'Users and policies' }).click()
  expect(await page.getByText('No users yet').innerText()).toBe('No users yet')
})

test('without a connection the page keeps its data, marks it as stale, and recovers', async () => {
  const page = await app.open('#/access')
  await page.getByText('No users yet').waitFor()
  await page.getByRole('banner').getByText('Healthy').waitFor()
  await page.context().setOffline(true)
  await page.getByText('Stale data from').waitFor()
  await page.getByRole('banner').getByText('Status unknown').waitFor()
  expect(await page.getByText('No users yet').count()).toBe(1)
  await screenshot(page, 'offline')

  await page.getByRole('button', { name: 'Create user' }).click()
  await page.getByLabel('Name').fill('admin')
  await page.keyboard.press('Enter')
  await page.getByText('The outcome is unknown').waitFor()
  await page.context().setOffline(false)
  await page.getByText('This member does not respond').waitFor({ state: 'detached' })
})
