/** When the poller requests, and what it reports. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ApiError } from '../../../../src/console/browser/core/api-error.ts'
import { Poller } from '../../../../src/console/browser/core/poller.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function start(pollMs = 5_000) {
  const requests: { resolve(value: number): void; reject(error: Error): void; signal: AbortSignal }[] = []
  const reports: unknown[] = []
  const page = { isVisible: true }
  const poller = new Poller<number>({
    load: (signal) => new Promise((resolve, reject) => requests.push({ resolve, reject, signal })),
    pollMs,
    isVisible: () => page.isVisible,
    onData: (data) => reports.push(data),
    onError: (error) => reports.push(String(error)),
  })
  poller.refresh()
  return { poller, requests, reports, page }
}

test('requests never overlap, and refreshes during one cause a single further request', async () => {
  const { poller, requests, reports } = start()
  poller.refresh()
  poller.refresh()
  await vi.advanceTimersByTimeAsync(60_000)
  expect(requests).toHaveLength(1)
  requests[0]?.resolve(1)
  await vi.advanceTimersByTimeAsync(0)
  requests[1]?.resolve(2)
  await vi.advanceTimersByTimeAsync(4_999)
  expect([requests.length, reports]).toEqual([2, [1, 2]])
})

test('polling continues after a failure', async () => {
  const { requests, reports } = start()
  requests[0]?.reject(new Error('down'))
  await vi.advanceTimersByTimeAsync(5_000)
  expect([requests.length, reports]).toEqual([2, ['Error: down']])
})

test('a denied request is repeated only once a minute', async () => {
  const { requests } = start()
  requests[0]?.reject(new ApiError('FORBIDDEN', 'denied'))
  await vi.advanceTimersByTimeAsync(59_999)
  expect(requests).toHaveLength(1)
  await vi.advanceTimersByTimeAsync(1)
  expect(requests).toHaveLength(2)
})

test('a hidden page is not polled until it is visible again', async () => {
  const { poller, requests, page } = start()
  requests[0]?.resolve(1)
  page.isVisible = false
  await vi.advanceTimersByTimeAsync(60_000)
  expect(requests).toHaveLength(1)
  page.isVisible = true
  poller.resume()
  expect(requests).toHaveLength(2)
})

test('an interval of 0 loads once', async () => {
  const { poller, requests } = start(0)
  requests[0]?.resolve(1)
  await vi.advanceTimersByTimeAsync(60_000)
  poller.resume()
  expect(requests).toHaveLength(1)
})

test('a stopped poller aborts its request and drops the response', async () => {
  const { poller, requests, reports } = start()
  poller.refresh()
  poller.stop()
  requests[0]?.resolve(1)
  await vi.advanceTimersByTimeAsync(60_000)
  expect([requests.map(({ signal }) => signal.aborted), reports]).toEqual([[true], []])
})
