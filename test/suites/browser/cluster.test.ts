/** The Overview and Raft pages of a group of three. The tests run in order, and the group loses a member in two of them. */
import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { WAIT } from './support/cluster.ts'
import { accessibilityViolations, screenshot, useConsole } from './support/console.ts'

const app = useConsole({ members: 3 })

function node(page: Page, id: number, role: string): Locator {
  return page.locator(`[data-member="${id}"][data-role="${role}"]`)
}

test('the overview shows the verdict, charts, lagging groups, members and events', async () => {
  await app.cluster.call('dledger.v1.Admin/CreateTopic', { name: 'orders' })
  await app.cluster.call('dledger.v1.Admin/CreateGroup', { name: 'billing', start: 'earliest' })
  const client = await app.cluster.client()
  await client.sendBatch('orders', [{ body: 'a' }, { body: 'b' }])
  await client.consumer({ topic: 'orders', group: 'billing' }).receive({ waitMs: 20_000 })
  const page = await app.open('#/')
  await page.getByRole('heading', { name: 'Healthy' }).waitFor()
  await page.getByRole('link', { name: 'billing' }).waitFor()
  await page
    .getByText(/was elected leader in term/)
    .first()
    .waitFor()
  await page.getByRole('figure', { name: 'Messages' }).locator('canvas').waitFor()
  expect(await page.getByRole('list', { name: 'Members' }).getByRole('listitem').count()).toBe(3)
  await page.getByRole('button', { name: '15 min' }).click()
  expect(page.url()).toContain('range=15m')
  expect(await accessibilityViolations(page)).toEqual([])
  await screenshot(page, 'overview')
})

test('the lag tile, the chart and the list of groups show the same reading', async () => {
  const page = await app.open('#/')
  await page.route('**/api/view/groups', async (route) => {
    const reply = await (await route.fetch()).json()
    await route.fulfill({ json: { ...reply, lag: 590, rows: [{ ...reply.rows[0], lag: 590 }] } })
  })
  await page.locator('.overview-lag', { hasText: '590' }).waitFor()
  expect(await page.locator('.stat', { hasText: 'Consumer lag' }).locator('.stat-value').innerText()).toBe(
    '590',
  )
  expect(
    await page.getByRole('figure', { name: 'Consumer lag' }).locator('.chart-legend b').innerText(),
  ).toBe('590')
  await page.unrouteAll({ behavior: 'wait' })
})

test('a holder of overdue messages is shown with its remedy, and its name stays text', async () => {
  const page = await app.open('#/')
  const holders = [{ kind: 'mqttSession', name: '<b>lamp</b>', messages: 2, bytes: 2048, isAbsent: true }]
  await page.route('**/api/view/cluster-status', async (route) => {
    const reply = await (await route.fetch()).json()
    for (const { status } of reply.groups[0].members)
      status.retention.overdue = { bytes: 2048, holderCount: 1, holders }
    await route.fulfill({ json: reply })
  })
  expect(await page.getByRole('table', { name: 'Overdue messages' }).innerText()).toMatch(
    /MQTT session <b>lamp<\/b>[^]*mqtt session delete '<b>lamp<\/b>'/,
  )
  await page.unrouteAll({ behavior: 'wait' })
})

test('a time label at the end of the axis fits into the chart', async () => {
  const page = await app.open('#/')
  await page.route('**/api/view/cluster-history', async (route) => {
    // The axis ends at a full minute, so it has a label there.
    const total = [0, 60_000].map((ms) => ({ timeMs: 1_800_000_000_000 + ms, consumerLag: 1 }))
    await route.fulfill({ json: { ...(await (await route.fetch()).json()), total } })
  })
  await page.addInitScript(`{
    const { fillText } = CanvasRenderingContext2D.prototype
    window.labels = {}
    CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
      labels[text] = this.canvas.width - x - this.measureText(text).actualBoundingBoxRight
      fillText.call(this, text, x, y)
    }
  }`)
  await page.reload()
  await expect.poll(() => page.evaluate(`'08:01:00' in labels`), WAIT).toBe(true)
  expect(await page.evaluate(`labels['08:01:00']`)).toBeGreaterThanOrEqual(0)
  await page.unrouteAll({ behavior: 'wait' })
})

test('leadership is transferred after a confirmation', async () => {
  const { group } = app.cluster
  const leader = await group.healthy()
  const to = (leader.id % 3) + 1
  const page = await app.open('#/raft')
  await page.getByText('All members are connected and agree on the leader.').waitFor()
  expect(await accessibilityViolations(page)).toEqual([])
  await page.getByRole('button', { name: 'Transfer leadership' }).click()
  await page.getByLabel('New leader').selectOption(String(to))
  await page.getByRole('button', { name: 'Transfer', exact: true }).click()
  await page.getByText(`Member ${to} now leads`).waitFor()
  await node(page, to, 'leader').waitFor()
  await page.getByRole('cell', { name: 'Transfer', exact: true }).first().waitFor()
  expect((await group.leader()).id).toBe(to)
  await screenshot(page, 'raft')
})

test('a killed leader is seen replaced', async () => {
  const { group } = app.cluster
  const leader = await group.healthy()
  const page = await app.open('#/raft', { member: group.member((leader.id % 3) + 1) })
  await node(page, leader.id, 'leader').waitFor()
  await leader.signal('SIGKILL')
  await node(page, leader.id, 'silent').waitFor()
  await page.locator('[data-role="leader"]').waitFor()
  await page.getByText(`No contact with member ${leader.id}`).waitFor()
  await page.getByRole('cell', { name: 'Election timeout' }).first().waitFor()
  expect(await page.getByRole('table', { name: 'Links' }).getByRole('cell', { name: 'Broken' }).count()).toBe(
    2,
  )
  await screenshot(page, 'raft-leader-killed')
})

test.each([true, false])('the commands for a dead member are copied (Clipboard API: %s)', async (hasApi) => {
  const dead = app.cluster.group.members.find(({ alive }) => !alive)
  const page = await app.open('#/', { viewport: { width: hasApi ? 1440 : 420, height: 900 } })
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  await page.evaluate(`(window.clipboard = navigator.clipboard).writeText('')`)
  // Browsers omit the API from a page that another host serves without TLS.
  if (!hasApi) await page.evaluate('delete Navigator.prototype.clipboard')
  await page.locator('.verdict-command', { hasText: 'member replace' }).getByRole('button').click()
  await page.getByText('Copied').waitFor()
  await screenshot(page, hasApi ? 'overview-advice' : 'overview-advice-narrow')
  expect(await page.evaluate('window.clipboard.readText()')).toBe(
    `dledger-cli member replace ${dead?.id} --peer HOST:PORT --client HOST:PORT`,
  )
  expect(await accessibilityViolations(page)).toEqual([])
})

test('without a quorum, both pages show what the last member knows, and others say why they cannot', async () => {
  const [last, ...others] = app.cluster.group.members.filter(({ alive }) => alive)
  await Promise.all(others.map((member) => member.signal('SIGKILL')))
  const page = await app.open('#/')
  await page.getByRole('heading', { name: 'No leader' }).waitFor()
  await page.getByText(/start at least 1 more of the 3 members/i).waitFor()
  await page
    .getByText(/lost the connection to member/)
    .first()
    .waitFor()
  await page.getByText(/the other members may still have a leader/).waitFor()
  await page.getByText('Consumer lag is unknown without a leader').waitFor()
  await screenshot(page, 'overview-no-quorum')
  await page.getByRole('link', { name: 'View Raft' }).click()
  await page.locator(`[data-member="${last?.id}"]`).getByText('no leader').waitFor()
  expect(await page.locator('[data-role="silent"]').count()).toBe(2)
  expect(await page.getByRole('button', { name: 'Transfer leadership' }).isDisabled()).toBe(true)
  await screenshot(page, 'raft-no-quorum')
  await page.getByRole('link', { name: 'Topics', exact: true }).click()
  await page.getByText('This member knows no leader').waitFor()
  await page.getByText('This data can be read only through a leader.').waitFor()
})

test.each([
  ['en-US', 'light'],
  ['en-US', 'dark'],
  ['zh-CN', 'light'],
  ['zh-CN', 'dark'],
] as const)(
  'a member that is cut off shows one list of steps, the safe ones first: %s, %s',
  async (locale, colorScheme) => {
    const page = await app.open('#/', { locale, colorScheme, viewport: { width: 1280, height: 800 } })
    await page.locator('.verdict-command', { hasText: 'member recover' }).waitFor()
    await screenshot(page, `overview-cut-off-${locale}-${colorScheme}`)
    expect(await page.locator('.verdict ol').count()).toBe(1)
    const steps = page.locator('.verdict ol > li')
    const others = app.cluster.group.members.filter(({ alive }) => !alive)
    const links = await steps.first().getByRole('link').all()
    expect(await Promise.all(links.map((link) => link.getAttribute('href')))).toEqual(
      others.map((member) => app.cluster.url(member)),
    )
    expect(await steps.first().locator('pre').innerText()).toMatch(/^dledger-cli status /)
    expect(await steps.last().innerText()).toContain('member recover')
    expect(await accessibilityViolations(page)).toEqual([])

    const errors: string[] = []
    page.context().on('console', (message) => errors.push(message.text()))
    const opened = page.context().waitForEvent('page')
    await steps.last().getByRole('link').click()
    const manual = await opened
    await manual.waitForLoadState()
    expect(await manual.locator(':target').innerText()).toBe('No leader')
    await expect.poll(async () => (await manual.locator(':target').boundingBox())?.y, WAIT).toBeLessThan(100)
    expect(await manual.locator('html').getAttribute('data-theme')).toBe(colorScheme)
    expect(errors).toEqual([])
    await screenshot(manual, `runbook-${locale}-${colorScheme}`, false)
  },
)
