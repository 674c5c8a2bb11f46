/** The limits of the console's API. */
import { MESSAGE_BODY_BYTES_MAX } from '../../base/limits.ts'

/** A request, including the reading of its body, ends after this long. */
export const REQUEST_MS_MAX = 30_000
/** Calls and views in progress, in total and for one signed-in user. */
export const REQUESTS_MAX = 32
export const REQUESTS_PER_USER_MAX = 16

export const BODY_BYTES_MAX = 256 * 1024
export const SIGN_IN_BYTES_MAX = 4 * 1024
/** Room for the largest message in base64. */
export const SEND_BYTES_MAX = 1.5 * MESSAGE_BODY_BYTES_MAX

export const SESSIONS_MAX = 1_024
export const SESSIONS_PER_USER_MAX = 32
export const SESSION_IDLE_MS_MAX = 3_600_000
export const SESSION_AGE_MS_MAX = 12 * 3_600_000

/** Failed sign-ins of one address within a window. */
export const SIGN_IN_FAILURES_MAX = 10
export const SIGN_IN_WINDOW_MS = 60_000
export const SIGN_IN_ADDRESSES_MAX = 4_096
