/** No table is clipped or scrolls sideways on a laptop's screen. The test finds the pages by following the console's links. */
import type { Page } from 'playwright-core'
import rhea from 'rhea'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { MessageType } from '../../../src/rpc/generated/apache-enums.ts'
import {
  connectApplication,
  durableTopic,
  openConsumer,
  sendTexts,
} from '../../support/clients/amqp-application.ts'
import { connectDevice } from '../../support/clients/mqtt-device.ts'
import { ADMIN, WAIT } from './support/cluster.ts'
import { screenshot, useConsole } from './support/console.ts'
import { openTransaction } from './support/demo.ts'

const TOPIC = 'ecommerce_order_fulfillment_status_changed_v2'
const GROUP = 'GID_warehouse_inventory_reconciliation_prod'
const USER = 'svc_order_fulfillment_production'
const CLIENT_ID = 'order-fulfillment-7d9f8b6c5d-x2kqp@10.244.113.207@48213'
const KEY = 'order-3f2b8c1e-9d47-4a6b-b1f0-5c7e2a9d8e41'
const MQTT_NAME = 'factories/shenzhen-03/lines/assembly-12/sensors/temperature'

/** The pages that show a table only after a search or at an address that no table links to. */
const SEARCHES = [`#/messages?topic=${TOPIC}&by=key&key=${KEY}`]

const app = useConsole({
  members: 3,
  auth: true,
  mqtt: true,
  amqp: true,
  config: { amqp: { autoCreateTopics: true } },
})
const closers: (() => unknown)[] = []

beforeAll(async () => {
  const user = await app.cluster.createUser(USER, {
    '*': ['All'],
    [`Topic:${TOPIC}`]: ['Pub', 'Sub', 'Get', 'List'],
  })
  // A password needs TLS, and the members have signed their own certificates.
  const login = { username: user.accessKey, password: user.secretKey, rejectUnauthorized: false }
  await seedTopics()
  await Promise.all([
    seedMqtt(login),
    seedAmqp(login),
    app.cluster.cli('quota', 'set', 'user', USER, '--messages', '100000'),
  ])
})

afterAll(async () => {
  for (const close of closers) await close()
})

test.each([
  ['en-US', 'light'],
  ['zh-CN', 'dark'],
] as const)(
  'every table fits 1280 px: %s',
  async (locale, colorScheme) => {
    const page = await app.open('#/', {
      locale,
      colorScheme,
      user: ADMIN,
      viewport: { width: 1280, height: 800 },
    })
    const routes = new Map(['#/', ...SEARCHES].map((route) => [kindOf(route), route]))
    const clipped: string[] = []
    const withTables: string[] = []
    for (const [kind, route] of routes) {
      await visit(page, route)
      for (const link of await page.evaluate<string[]>(LINKS))
        if (!routes.has(kindOf(link))) routes.set(kindOf(link), link)
      if ((await page.locator('main .table').count()) === 0) continue
      withTables.push(kind)
      clipped.push(...(await page.evaluate<string[]>(CLIPPED)).map((fault) => `${kind}: ${fault}`))
      await screenshot(page, `tables-${kind.replaceAll(/\W+/g, '-')}-${locale}`)
    }
    expect(clipped).toEqual([])
    const sections = [
      'raft',
      'topics',
      'groups',
      'mqtt',
      'amqp',
      'messages',
      'dead-letters',
      'delayed',
      'transactions',
      'ledgers',
      'settings',
      'quotas',
      'config',
      'access',
      'clients',
    ]
    expect(sections.filter((section) => !withTables.some((kind) => kind.startsWith(section)))).toEqual([])
  },
  300_000,
)

/** The links of the navigation, the tabs and the tables. The longest come first, because they lead to the longest names. */
const LINKS = `[...document.querySelectorAll(':is(nav, .tabs, main table) a[href^="#/"]')]
  .map((link) => link.getAttribute('href'))
  .sort((a, b) => b.length - a.length)`

/** Each table that is wider than a box around it, or has a cell whose content is wider than the cell. */
const CLIPPED = `[...document.querySelectorAll('main table')].filter((table) => !table.closest('.sr-only')).flatMap((table) => {
  const boxes = [...table.querySelectorAll('th, td')]
  for (let box = table.parentElement; box !== null; box = box.parentElement) boxes.push(box)
  const excess = Math.max(...boxes.map((box) => box.scrollWidth - box.clientWidth))
  return excess > 1 ? [table.getAttribute('aria-label') + ' is ' + excess + ' px too wide'] : []
})`

/** Routes that differ only in names are of one kind. */
function kindOf(route: string): string {
  const [path = '', query] = route.slice(2).split('?')
  const [section, ...names] = path.split('/')
  const params = new URLSearchParams(query)
  const fixed = names.map((name) => (['sessions', 'retained', 'connections'].includes(name) ? name : 'NAME'))
  return [section, ...fixed, params.get('tab') ?? params.get('by') ?? []].flat().join('/')
}

/** Loads the route afresh, so that nothing of the previous page is measured. */
async function visit(page: Page, route: string): Promise<void> {
  await page.goto('about:blank')
  await page.goto(`${app.cluster.url()}${route}`)
  await page.locator('main h1').waitFor()
  await expect.poll(() => page.locator('.loading').count(), WAIT).toBe(0)
}

async function seedTopics(): Promise<void> {
  const { cluster } = app
  await Promise.all([
    cluster.call('dledger.v1.Admin/CreateTopic', { name: TOPIC }),
    cluster.call('dledger.v1.Admin/CreateTopic', { name: `${TOPIC}_d`, messageType: MessageType.DELAY }),
    cluster.call('dledger.v1.Admin/CreateTopic', {
      name: `${TOPIC}_t`,
      messageType: MessageType.TRANSACTION,
    }),
    cluster.call('dledger.v1.Admin/CreateGroup', { name: GROUP, start: 'earliest', attemptsMax: 1 }),
  ])
  const client = await cluster.client({ clientId: CLIENT_ID })
  const body = JSON.stringify({ id: KEY, status: 'READY_FOR_PICKUP', warehouse: 'shenzhen-03', items: 3 })
  const message = {
    body,
    keys: [KEY],
    tag: 'ready_for_pickup',
    properties: { traceparent: `00-${'4bf92f35'.repeat(4)}-00f067aa0ba902b7-01` },
  }
  await client.sendBatch(TOPIC, [message, message, message])
  await client.send(`${TOPIC}_d`, { ...message, delayMs: 3_600_000 })
  const [failed] = await client
    .consumer({ topic: TOPIC, group: GROUP })
    .receive({ batchSize: 1, waitMs: 20_000 })
  await failed?.changeInvisible(0)
  await openTransaction(cluster, 0, `${TOPIC}_t`, KEY)
  const ledger = client.ledger('payments_settlement_audit_trail_2027_q1')
  await ledger.create()
  await ledger.append([body])
  await cluster.cli('subscription', 'create', `${GROUP}_2`, TOPIC)
}

interface Login {
  readonly username: string
  readonly password: string
  readonly rejectUnauthorized: boolean
}

async function seedMqtt(login: Login): Promise<void> {
  const device = await connectDevice(app.cluster.group.member(1), CLIENT_ID, { ...login, protocol: 'mqtts' })
  closers.push(() => device.endAsync())
  await device.subscribeAsync(`${MQTT_NAME}/#`, { qos: 1, nl: true, rap: true })
  await device.subscribeAsync(`$share/telemetry-ingest/${MQTT_NAME}/+`, { qos: 1 })
  await device.publishAsync(MQTT_NAME, '21.5', {
    qos: 1,
    retain: true,
    properties: { userProperties: { correlation: KEY } },
  })
}

async function seedAmqp(login: Login): Promise<void> {
  const connection = await connectApplication(app.cluster.group.member(1), CLIENT_ID, {
    ...login,
    transport: 'tls',
    servername: 'localhost',
  })
  closers.push(() => connection.close())
  const queue = 'com.example.billing.invoices.generation.requests'
  const selector = {
    'jms-selector': rhea.types.wrap_described(
      "region = 'eu-west' AND priority > 4 AND status <> 'CANCELLED'",
      0x468c00000004,
    ),
  }
  await openConsumer(connection, 'pricing-audit-durable-subscription', {
    ...durableTopic('com.example.catalog.prices.changed'),
    filter: selector,
  })
  await openConsumer(connection, `qpid-jms:receiver:ID:${KEY}:1:1:1`, { address: queue })
  await sendTexts(connection, queue, 'one')
}
