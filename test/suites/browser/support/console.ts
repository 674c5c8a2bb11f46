/**
 * The fixture of a browser test file: one cluster, one Chromium, and a fresh browser context for each `open`.
 * A test fails if its pages log an error, throw, violate the content security policy or contact another origin.
 *
 *     const app = useConsole({ members: 3 })
 *     test('...', async () => {
 *       await app.cluster.call('dledger.v1.Admin/CreateTopic', { name: 'orders' })
 *       const page = await app.open('#/topics')
 *       await page.getByRole('link', { name: 'orders' }).click()
 *     })
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { AxeResults } from 'axe-core'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest'
import type { Member } from '../../../../harness/member.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'
import { launchChromium } from './chromium.ts'
import { type ClusterOptions, TestCluster, WAIT } from './cluster.ts'

export interface OpenOptions {
  /** The member whose console is opened. Default: the first live one. */
  readonly member?: Member
  /** The console's address if it is not a member's own, as behind a reverse proxy. */
  readonly url?: string
  /** Signs in as this user before the page loads. */
  readonly user?: Credentials
  readonly colorScheme?: 'light' | 'dark'
  /** Default: `en-US`. */
  readonly locale?: string
  /** Default: 1440 by 900. */
  readonly viewport?: { readonly width: number; readonly height: number }
}

export interface ConsoleFixture {
  readonly cluster: TestCluster
  /** Opens a route such as `#/topics`. Call it inside a test; the page closes when the test ends. */
  open(route?: string, options?: OpenOptions): Promise<Page>
}

/** Registers the hooks that start and stop the cluster and Chromium. */
export function useConsole(options: ClusterOptions = {}): ConsoleFixture {
  let cluster: TestCluster
  let browser: Browser
  beforeAll(async () => {
    cluster = await TestCluster.start(options)
    browser = await launchChromium()
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.close()
  })
  return {
    get cluster() {
      return cluster
    },
    open: (route = '#/', more = {}) => openPage(browser, more.url ?? cluster.url(more.member), route, more),
  }
}

/** Saves `NAME.png` in the directory that `DLEDGER_SCREENSHOTS` names. Does nothing if that is unset. */
export async function screenshot(page: Page, name: string, fullPage = true): Promise<void> {
  const directory = process.env['DLEDGER_SCREENSHOTS']
  if (directory) await page.screenshot({ path: join(directory, `${name}.png`), fullPage, caret: 'initial' })
}

/** The violations of WCAG 2 A and AA that axe-core finds, one line for each element. */
export async function accessibilityViolations(page: Page): Promise<string[]> {
  await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'))
  const { violations } = await page.evaluate<AxeResults>(
    `axe.run({ runOnly: ['wcag2a', 'wcag2aa'], resultTypes: ['violations'], preload: false })`,
  )
  return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}`))
}

async function openPage(browser: Browser, url: string, route: string, options: OpenOptions): Promise<Page> {
  const context = await browser.newContext({
    colorScheme: options.colorScheme ?? 'light',
    locale: options.locale ?? 'en-US',
    viewport: options.viewport ?? { width: 1440, height: 900 },
    timezoneId: 'UTC',
    reducedMotion: 'reduce',
  })
  context.setDefaultTimeout(WAIT.timeout)
  const page = await context.newPage()
  const problems = watchProblems(page, url)
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail' && !page.isClosed()) {
      console.error(`${page.url()} showed:\n${await page.locator('body').innerText().catch(String)}`)
    }
    await context.close()
    expect(problems, 'problems in the browser').toEqual([])
  })
  if (options.user) {
    const response = await context.request.post(`${url}api/session`, {
      headers: { 'x-dledger-console': '1', origin: new URL(url).origin },
      data: options.user,
    })
    if (!response.ok()) throw new Error(`signing in failed: ${await response.text()}`)
  }
  await page.goto(`${url}${route}`)
  return page
}

/** Chromium reports a violation of the content security policy as a console error. */
function watchProblems(page: Page, url: string): string[] {
  const problems: string[] = []
  page.on('pageerror', (error) => problems.push(`uncaught: ${error.stack ?? error.message}`))
  page.on('console', (message) => {
    if (message.type() !== 'error') return
    const source = message.location().url
    // Chromium logs every refused or failed API call. Showing those to the user is the page's job.
    const isApiFailure =
      message.text().startsWith('Failed to load resource') && source.startsWith(`${url}api/`)
    if (!isApiFailure) problems.push(`console: ${message.text()} (${source})`)
  })
  page.on('request', (request) => {
    const target = new URL(request.url())
    if (target.protocol !== 'data:' && target.origin !== new URL(url).origin) {
      problems.push(`request to another origin: ${request.url()}`)
    }
  })
  return problems
}
