/** Requests to the member that served the page. Every failure is an `ApiError`. */
import { type Signal, signal } from '@preact/signals'
import type {
  CallName,
  ErrorBody,
  Json,
  RequestOf,
  ResponseOf,
  SessionInfo,
  SignIn,
  View,
  ViewRequest,
  ViewResponse,
} from '../../server/api.ts'
import { withDisplayNames } from '../../../base/text/display-names.ts'
import { displayedResponse, storedRequest } from './names.ts'
import { ApiError } from './api-error.ts'
import { strings } from './strings.ts'

/** Longer than the server's own deadline, so it ends only requests to a member that hangs. */
const REQUEST_MS_MAX = 45_000
/** A member answers a session check from memory, so one that takes longer is offline. */
const SESSION_CHECK_MS_MAX = 10_000

const t = strings({
  en: {
    unreachable: 'No response arrived from the member that serves this page.',
    foreign: (status: number) =>
      `A proxy or another server answered in place of the member, with HTTP status ${status}.`,
  },
  zh: {
    unreachable: '未收到提供此页面的成员的响应。',
    foreign: (status) => `响应来自代理或其他服务器而非该成员，HTTP 状态码为 ${status}。`,
  },
})

/** The member and the signed-in user. It is set before any page renders. */
export const session: Signal<SessionInfo | undefined> = signal(undefined)

/** The server ended the session; the user did not sign out. */
export const hasSessionExpired: Signal<boolean> = signal(false)

/** The last request got no response from the member. */
export const isOffline: Signal<boolean> = signal(false)

/** Calls a gRPC method as the signed-in user: `rpc('dledger.v1.Admin/ListTopics', {}, signal)`. Bytes are base64. */
export function rpc<Name extends CallName>(
  name: Name,
  request: Json<RequestOf<Name>>,
  signal?: AbortSignal,
): Promise<Json<ResponseOf<Name>>> {
  return send('POST', `rpc/${name}`, request, signal)
}

/** Runs a view: `view<typeof topicsView>('topics', request, signal)`, after `import type { topicsView }`. */
export function view<V extends View>(
  name: V['name'],
  request: ViewRequest<V>,
  signal?: AbortSignal,
): Promise<Json<ViewResponse<V>>> {
  return send('POST', `view/${name}`, request, signal)
}

/** Counts sign-ins and sign-outs, so that a response from before one cannot undo it. */
let sessionEpoch = 0

/** Updates `session`. */
export async function loadSession(signal?: AbortSignal): Promise<void> {
  const epoch = sessionEpoch
  const next = await send<SessionInfo>('GET', 'session', undefined, signal)
  if (epoch !== sessionEpoch || JSON.stringify(next) === JSON.stringify(session.peek())) return
  if (session.peek()?.user !== undefined && next.user === undefined) hasSessionExpired.value = true
  session.value = next
}

/** Starts a session. The route does not change. */
export async function signIn(credentials: SignIn): Promise<void> {
  changeSession(await send('POST', 'session', credentials))
}

/** Ends the session. */
export async function signOut(): Promise<void> {
  changeSession(await send('DELETE', 'session', undefined))
}

/** A `requestId` that makes the repeat of a change harmless. */
export function newRequestId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16))
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

function changeSession(next: SessionInfo): void {
  sessionEpoch++
  hasSessionExpired.value = false
  session.value = next
}

async function send<Result>(
  method: string,
  path: string,
  body: unknown,
  signal?: AbortSignal,
): Promise<Result> {
  const request = {
    method,
    headers: { 'x-dledger-console': '1', ...(body !== undefined && { 'content-type': 'application/json' }) },
    body: body === undefined ? null : JSON.stringify(storedRequest(path, body)),
    signal: AbortSignal.any([
      AbortSignal.timeout(method === 'GET' ? SESSION_CHECK_MS_MAX : REQUEST_MS_MAX),
      ...(signal ? [signal] : []),
    ]),
  }
  let response: Response | undefined
  let json: unknown
  try {
    response = await fetch(`api/${path}`, request)
    json = await response.json()
  } catch {
    if (signal?.aborted) throw new ApiError('CANCELLED', t.unreachable, 'unknown')
  }
  const error = (json as Partial<ErrorBody> | null | undefined)?.error
  const isFromMember = response?.ok ? json !== undefined : typeof error?.code === 'string'
  isOffline.value = !isFromMember
  if (!isFromMember)
    throw new ApiError('UNREACHABLE', response ? t.foreign(response.status) : t.unreachable, 'unknown')
  if (response?.ok || error === undefined) return displayedResponse(path, json) as Result
  // A failure here shows as `isOffline`, and the periodic session check repeats the request.
  if (error.code === 'UNAUTHENTICATED' && path !== 'session') await loadSession().catch(() => undefined)
  throw new ApiError(error.code, withDisplayNames(error.message), error.outcome, error.detail)
}
