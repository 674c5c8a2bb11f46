/**
 * What pages are built from. Layout classes: `stack` (a column), `row` (a wrapping row), `grid` (columns that wrap),
 * `form-grid` (two columns of fields) and `spacer`. Text classes: `muted`, `mono`, `nowrap`, `sr-only`, `text-good`,
 * `text-warn` and `text-bad`. Colors are the variables of `styles/tokens.css`. A page imports its own CSS file.
 */
export { newRequestId, rpc, session, view } from '../core/api.ts'
export { ApiError, apiErrorOf } from '../core/api-error.ts'
export {
  formatBytes,
  formatCompact,
  formatDuration,
  formatNumber,
  formatRate,
  formatRelative,
  formatTime,
} from '../core/format.ts'
export { language, locale, theme } from '../core/preferences.ts'
export { type Action, POLL_MS, type Query, refreshAll, useAction, useQuery } from '../core/query.ts'
export { href, hrefWith, navigate, param, route, setParams } from '../core/router.ts'
export { strings } from '../core/strings.ts'
export { PAGE_SIZE, type TableState, tableState } from '../core/table-state.ts'
export { matches, visible } from '../core/text.ts'
export { useRpc } from '../core/use-rpc.ts'
export { Button } from './button.tsx'
export { confirm, Dialog, FormDialog } from './dialog.tsx'
export { Checkbox, type Option, SearchBox, Segmented, SelectField, TextField } from './fields.tsx'
export { Card, Page, type PageProps, selectedTab, type Tab, Tabs, Toolbar } from './layout.tsx'
export { ManualLink, Prose } from './prose.tsx'
export { Empty, ErrorNotice, Loaded, Loading, Notice } from './states.tsx'
export { common } from './strings.ts'
export { type Column, numberColumn, Table } from './table.tsx'
export { toast } from './toast.tsx'
export {
  Badge,
  CodeBlock,
  CopyButton,
  Facts,
  Stat,
  Stats,
  Text,
  TextLink,
  Time,
  type Tone,
  Unknown,
} from './values.tsx'
