/** Signing in, users, policies and the configuration, with authentication enforced. */
import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { ADMIN, WAIT } from './support/cluster.ts'
import { accessibilityViolations, screenshot, useConsole } from './support/console.ts'

const app = useConsole({ auth: true })

function button(scope: Page | Locator, name: string): Locator {
  return scope.getByRole('button', { name, exact: true })
}

async function signIn(page: Page, accessKey: string, secretKey: string): Promise<void> {
  await page.getByLabel('Access key').fill(accessKey)
  await page.getByLabel('Secret key').fill(secretKey)
  await page.keyboard.press('Enter')
}

async function submit(page: Page, name: string): Promise<void> {
  await button(page.getByRole('dialog'), name).click()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
}

async function inspect(page: Page, name: string): Promise<void> {
  await screenshot(page, name)
  expect(await accessibilityViolations(page)).toEqual([])
}

test('a link survives signing in, a refusal names its cause, and an ended session returns to the same page', async () => {
  const user = await app.cluster.createUser('viewer', {})
  const page = await app.open('#/access?q=adm')
  await signIn(page, user.accessKey, 'wrong')
  await page.getByText('Sign-in failed').waitFor()
  await inspect(page, 'sign-in')
  await signIn(page, user.accessKey, user.secretKey)
  await page.getByText('Permission denied').waitFor()
  expect(await page.getByRole('alert').innerText()).toMatch(/super user/)
  await inspect(page, 'access-denied')

  await app.cluster.call('dledger.v1.Access/UpdateUser', { name: 'viewer', enabled: false })
  await page.getByText('Your session has ended').waitFor()
  await signIn(page, ADMIN.accessKey, ADMIN.secretKey)
  await page.getByRole('link', { name: 'admin' }).waitFor()
  expect(await page.getByRole('searchbox').inputValue()).toBe('adm')
  await inspect(page, 'access')

  await button(page, 'Sign out').click()
  await page.getByRole('heading', { name: 'Sign in' }).waitFor()
  expect(await page.getByText('Your session has ended').count()).toBe(0)
})

test('a super user creates a user, sets its policy, rotates its secret key, disables it and deletes it', async () => {
  const stored = (): Promise<object> => app.cluster.call('dledger.v1.Access/GetUser', { name: 'billing' })
  const page = await app.open('#/access', { user: ADMIN })
  const dialog = page.getByRole('dialog')
  await button(page, 'Create user').click()
  await dialog.getByLabel('Name').fill('bad name')
  await button(dialog, 'Create').click()
  expect(await dialog.getByRole('alert').innerText()).toMatch(/1 to 64 characters/)
  await inspect(page, 'access-create')
  await dialog.getByLabel('Name').fill('billing')
  const secretKey = await dialog.getByLabel('Secret key', { exact: true }).inputValue()
  await submit(page, 'Create')
  const own = await app.open('#/access', { user: { accessKey: 'billing', secretKey } })
  await button(own, 'Sign out').waitFor()
  await own.close()

  for (const decision of ['Allow', 'Deny']) {
    await button(page, 'Add entry').click()
    await dialog.getByLabel('Resource').fill('topic:orders*')
    await dialog.getByLabel('Decision').selectOption(decision)
    await dialog.getByLabel(decision === 'Allow' ? 'Sub' : 'Pub').check()
    await submit(page, 'Save')
  }
  await page.getByRole('row', { name: /Allow/ }).getByRole('button', { name: /^Edit/ }).click()
  await dialog.getByLabel('Source addresses').fill('10.0.0.0/8')
  await inspect(page, 'access-entry')
  await submit(page, 'Save')
  await page.getByText('10.0.0.0/8').waitFor()
  await inspect(page, 'access-user')
  await page
    .getByRole('row', { name: /Deny/ })
    .getByRole('button', { name: /^Delete/ })
    .click()
  await submit(page, 'Delete')
  expect(await stored()).toMatchObject({
    entries: [{ resource: 'Topic:orders*', actions: ['Sub'], sourceIps: ['10.0.0.0/8'], decision: 'Allow' }],
  })
  await page.goto(`${app.cluster.url()}#/access?tab=policies`)
  await page
    .getByRole('row', { name: /Topic:orders/ })
    .getByRole('link', { name: 'billing' })
    .click()

  await button(page, 'Rotate secret').click()
  await submit(page, 'Rotate secret')
  await button(page, 'Retire').click()
  await submit(page, 'Retire')
  await button(page, 'Edit').click()
  await dialog.getByLabel('Type').selectOption('Super')
  await submit(page, 'Save')
  await button(page, 'Disable').click()
  await submit(page, 'Disable')
  expect(await stored()).toMatchObject({ user: { type: 'Super', enabled: false, hasPreviousSecret: false } })

  await button(page, 'Delete').click()
  expect(await button(dialog, 'Delete').isDisabled()).toBe(true)
  await dialog.getByRole('textbox').fill('billing')
  await submit(page, 'Delete')
  await page.getByRole('heading', { name: 'Users and policies' }).waitFor()
  await expect(stored()).rejects.toThrow(/billing/)
})

test('the configuration can be searched and filtered, and hides the files of secrets', async () => {
  const page = await app.open('#/config', { user: ADMIN, colorScheme: 'dark' })
  await page.getByLabel('Only changed').check()
  await page
    .getByRole('row', { name: /^auth\.firstUserFile/ })
    .getByText('hidden')
    .waitFor()
  await inspect(page, 'config')
  await page.getByRole('searchbox').fill('AUTH.MODE')
  await expect.poll(() => page.url(), WAIT).toContain('#/config?changed=1&q=AUTH.MODE')
  await page
    .getByRole('row', { name: /^auth\.mode/ })
    .getByRole('cell', { name: 'enforce', exact: true })
    .waitFor()
  expect(await page.getByRole('row', { name: /^listen\.metrics/ }).count()).toBe(0)
})

test('a setting and a quota can be set and removed', async () => {
  const page = await app.open('#/settings', { user: ADMIN })
  const hours = page.getByRole('row', { name: /retention\.hours/ })
  await button(page, 'Edit retention.hours').click()
  await page.getByLabel('Retention time').fill('90m')
  await page.getByText('retention.hours is a duration of whole hours').waitFor()
  await page.getByLabel('Retention time').fill('7d')
  await submit(page, 'Save')
  await hours.getByText('168h').waitFor()
  await inspect(page, 'settings')
  await button(page, 'Edit retention.hours').click()
  await page.getByLabel('Use the file or default').check()
  await submit(page, 'Save')
  await hours.getByText('72h').waitFor()

  await page.getByRole('link', { name: 'Quotas' }).click()
  await button(page, 'Add quotas').click()
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Applies to').selectOption('namespace')
  await dialog.getByLabel('Name', { exact: true }).fill('shop')
  await dialog.getByLabel('Bytes per second').fill('10 MiB')
  await inspect(page, 'quota-dialog')
  await submit(page, 'Save')
  await page.getByRole('row', { name: /^shop/ }).getByText('10MiB').waitFor()
  await page.getByRole('row', { name: /^shop/ }).getByText('0 B used').waitFor()
  await inspect(page, 'quotas')
  await button(page, 'Delete').click()
  await submit(page, 'Delete')
  await page.getByText('No quota is set').waitFor()
})

test('a change that deletes messages shows them, and is sent only once the loss is accepted', async () => {
  const page = await app.open('#/settings', { user: ADMIN })
  const unread = [{ topic: 'orders', consumerGroup: 'billing', messages: 7 }]
  const preview = {
    deletedBytes: 1 << 30,
    deletedMessages: 9,
    unread,
    rolledBackTransactions: 0,
    warnings: [],
    keeping: [{ owner: 'topic', topic: 'audit', keptBytes: 2_048, overrunBytes: 1_024 }],
  }
  await page.route('**/dledger.v1.Settings/Preview', (route) => route.fulfill({ json: preview }))
  await button(page, 'Edit retention.bytes').click()
  await page.getByLabel('Retention size').fill('1TiB')
  await button(page, 'Save').click()
  await page.getByText('orders, consumer group billing: 7').waitFor()
  await page.getByText('topic audit would keep 2.0 KiB').waitFor()
  await expect.poll(() => button(page, 'Save anyway').isDisabled(), WAIT).toBe(true)
  await inspect(page, 'settings-loss')
  await page.getByLabel('Delete this data').check()
  const sent = page.waitForRequest('**/dledger.v1.Settings/Change')
  await submit(page, 'Save anyway')
  expect((await sent).postDataJSON()).toMatchObject({ acceptDataLoss: true })
})

test('where signing in is impossible, the page gives the reason and asks for no secret', async () => {
  const page = await app.open()
  await page.getByLabel('Secret key').waitFor()
  await page.route('**/api/session', (route) =>
    route.fulfill({ json: { auth: 'required', canSignIn: false, reason: 'this connection has no TLS' } }),
  )
  await page.reload()
  await page.getByText('this connection has no TLS').waitFor()
  expect(await page.getByLabel('Secret key').count()).toBe(0)
})
