/** Hooks that load data for a page and that run a user's action. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { type ApiError, apiErrorOf } from './api-error.ts'
import { Poller } from './poller.ts'

export const POLL_MS = 5_000

export interface Query<Data> {
  /** The last response. It stays when a later poll fails. */
  readonly data: Data | undefined
  /** The failure of the last request. Together with `data`, it means that the data is stale. */
  readonly error: ApiError | undefined
  /** No request for the current dependencies has ended yet. */
  readonly isLoading: boolean
  readonly updatedAtMs: number | undefined
  readonly refresh: () => void
}

export interface QueryOptions {
  /** 0 loads once. The default is `POLL_MS`. */
  readonly pollMs?: number
  /** If false, nothing is requested. */
  readonly isEnabled?: boolean
  /** Keeps the previous data while new dependencies load. Use it for search, sort and paging. */
  readonly keepsPrevious?: boolean
}

interface Result<Data> {
  readonly key: object
  readonly data?: Data | undefined
  readonly updatedAtMs?: number | undefined
  readonly error?: ApiError
}

const pollers = new Set<{ refresh(): void }>()

/** Reloads every query on the page. `useAction`, `FormDialog` and `confirm` call it after an action. */
export function refreshAll(): void {
  for (const poller of pollers) poller.refresh()
}

/** Calls `load` now, whenever `dependencies` change, and periodically while the page is visible. */
export function useQuery<Data>(
  load: (signal: AbortSignal) => Promise<Data>,
  dependencies: readonly unknown[],
  { pollMs = POLL_MS, isEnabled = true, keepsPrevious = false }: QueryOptions = {},
): Query<Data> {
  const key = useMemo(() => ({}), [...dependencies, isEnabled])
  const [result, setResult] = useState<Result<Data> | undefined>(undefined)
  const latestLoad = useRef(load)
  latestLoad.current = load
  const current = useRef<Poller<Data> | undefined>(undefined)

  useEffect(() => {
    if (!isEnabled) return undefined
    const poller = new Poller<Data>({
      load: (signal) => latestLoad.current(signal),
      pollMs,
      isVisible: () => !document.hidden,
      onData: (data) => setResult({ key, data, updatedAtMs: Date.now() }),
      onError: (thrown) => {
        const error = apiErrorOf(thrown)
        setResult((last) => (last?.key === key && !error.isFinal ? { ...last, error } : { key, error }))
      },
    })
    const resume = (): void => poller.resume()
    document.addEventListener('visibilitychange', resume)
    current.current = poller
    pollers.add(poller)
    poller.refresh()
    return () => {
      document.removeEventListener('visibilitychange', resume)
      pollers.delete(poller)
      poller.stop()
    }
  }, [key, pollMs])

  const isCurrent = result?.key === key
  const shown = isCurrent || keepsPrevious ? result : undefined
  return {
    data: shown?.data,
    error: isCurrent ? result.error : undefined,
    isLoading: isEnabled && !isCurrent,
    updatedAtMs: shown?.updatedAtMs,
    refresh: () => current.current?.refresh(),
  }
}

export interface Action {
  /** Runs `work` unless an action is running. Resolves to whether it succeeded; never rejects. */
  readonly run: (work: () => Promise<unknown>) => Promise<boolean>
  readonly isBusy: boolean
  readonly error: ApiError | undefined
}

/** The state of a user's action. The page's queries reload after it, also after a failure, which may be partial. */
export function useAction(): Action {
  const [state, setState] = useState<Omit<Action, 'run'>>({ isBusy: false, error: undefined })
  const isRunning = useRef(false)
  const run = async (work: () => Promise<unknown>): Promise<boolean> => {
    if (isRunning.current) return false
    isRunning.current = true
    setState({ isBusy: true, error: undefined })
    let error: ApiError | undefined
    try {
      await work()
    } catch (thrown) {
      error = apiErrorOf(thrown)
    }
    isRunning.current = false
    setState({ isBusy: false, error })
    refreshAll()
    return error === undefined
  }
  return { ...state, run }
}
