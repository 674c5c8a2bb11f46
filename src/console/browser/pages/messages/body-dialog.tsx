/** The whole body of a message in a list. A dialog stays in place while the rows of a live tail move. */
import type { JSX } from 'preact'
import type { MessageRow } from '../../../server/views/messages/body.ts'
import type { messageView } from '../../../server/views/messages/search.ts'
import { Button, Dialog, Loaded, Text, Time, useQuery, view } from '../../kit/index.ts'
import { BodyViewer } from './body-viewer.tsx'
import { messageHref, placeText } from './parts.tsx'
import { t } from './strings.ts'

export function BodyDialog({
  row,
  onClose,
}: {
  readonly row: MessageRow
  readonly onClose: () => void
}): JSX.Element {
  const { topic, messageId, queueId, queueOffset: offset, brokerGroup } = row
  const request = { topic, messageId, place: { queueId, offset, brokerGroup } }
  const query = useQuery((signal) => view<typeof messageView>('message', request, signal), [row], {
    pollMs: 0,
  })
  return (
    <Dialog
      title={t.body}
      size="wide"
      onClose={onClose}
      footer={<Button href={messageHref(row)}>{t.openMessage}</Button>}
    >
      <p class="muted">
        <Text value={messageId || t.noId} mono /> · <Time ms={row.storedMs} hasMilliseconds /> ·{' '}
        {placeText(row)}
      </p>
      <Loaded query={query}>
        {({ message }) => <BodyViewer {...message.body} name={messageId || 'message'} />}
      </Loaded>
    </Dialog>
  )
}
