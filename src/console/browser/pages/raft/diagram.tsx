/** Draws a broker group. Every state has a shape or a word as well as a color. */
import { Crown } from 'lucide-preact'
import type { JSX } from 'preact'
import { formatNumber } from '../../kit/index.ts'
import {
  type Arrow,
  LABEL_LINE_HEIGHT,
  LABEL_LINES_MAX,
  labelBoxOf,
  layoutOf,
  NODE_RADIUS,
  type Place,
  type Point,
} from './layout.ts'
import { roleText } from './status.tsx'
import { t } from './strings.ts'
import type { LinkState, Node, Topology } from './topology.ts'

const TEXT_ANCHORS = { above: 'middle', below: 'middle', left: 'end', right: 'start' } as const
const SIGNS: Readonly<Partial<Record<Node['role'], string>>> = {
  staleLeader: '!',
  candidate: '?',
  preCandidate: '?',
  refused: '!',
  silent: '×',
}

/** A thumbnail has no labels, and is hidden from screen readers. */
export function Diagram(props: {
  readonly group: string
  readonly topology: Topology
  /** The member that serves the page, if it is in this group. */
  readonly observerId?: number | undefined
  readonly isThumbnail?: boolean
}): JSX.Element {
  const { nodes, pairs } = props.topology
  const { box, ringBox, places, arrows } = layoutOf(
    nodes.map(({ id }) => id),
    pairs,
  )
  const { x, y, width, height } = props.isThumbnail ? ringBox : box
  const leaderId = nodes.find(({ isGroupLeader }) => isGroupLeader)?.id
  return (
    <svg
      class="raft-diagram"
      viewBox={`${x} ${y} ${width} ${height}`}
      width={width}
      height={height}
      role="img"
      aria-label={t.diagram(props.group)}
      aria-hidden={props.isThumbnail}
    >
      {arrows.map((arrow) => (
        <Link
          key={`${arrow.from}>${arrow.to}`}
          arrow={arrow}
          isOfLeader={arrow.from === leaderId || arrow.to === leaderId}
        />
      ))}
      {arrows.map(
        (arrow) => arrow.state === 'down' && <Cross key={`${arrow.from}x${arrow.to}`} at={arrow.mark} />,
      )}
      {places.map((place, at) => {
        const node = nodes[at]
        return (
          node && (
            <g
              key={node.id}
              class={`raft-node raft-${node.role}`}
              data-member={node.id}
              data-role={node.role}
            >
              <Shape node={node} at={place} />
              {!props.isThumbnail && (
                <Label lines={labelLines(node, node.id === props.observerId)} place={place} />
              )}
            </g>
          )
        )
      })}
    </svg>
  )
}

export function Legend(): JSX.Element {
  const item = (label: string, state: LinkState, isOfLeader = false): JSX.Element => {
    const arrow = {
      from: 0,
      to: 0,
      state,
      isMutual: false,
      start: { x: 0, y: 10 },
      end: { x: 48, y: 10 },
      mark: { x: 19, y: 10 },
    }
    return (
      <li>
        <svg viewBox="0 0 48 20" width="38" height="16" aria-hidden="true">
          <Link arrow={arrow} isOfLeader={isOfLeader} />
          {state === 'down' && <Cross at={arrow.mark} />}
        </svg>
        {label}
      </li>
    )
  }
  return (
    <ul class="raft-legend">
      {item(t.linkLeader, 'up', true)}
      {item(t.linkUp, 'up')}
      {item(t.linkDown, 'down')}
      {item(t.linkUnknown, 'unknown')}
    </ul>
  )
}

function Link({ arrow, isOfLeader }: { readonly arrow: Arrow; readonly isOfLeader: boolean }): JSX.Element {
  const { start, end, state, isMutual } = arrow
  const length = Math.hypot(end.x - start.x, end.y - start.y)
  const degrees = (Math.atan2(end.y - start.y, end.x - start.x) * 180) / Math.PI
  return (
    <g
      class={`raft-link raft-link-${state}${isOfLeader && state === 'up' ? ' raft-link-leader' : ''}`}
      transform={`translate(${start.x} ${start.y}) rotate(${degrees})`}
    >
      <line x1={isMutual ? 8 : 0} x2={length - 8} />
      <path d={`M${length} 0l-10 -4.5v9z${isMutual ? 'M0 0l10 -4.5v9z' : ''}`} />
    </g>
  )
}

function Cross({ at }: { readonly at: Point }): JSX.Element {
  return (
    <g class="raft-cross" transform={`translate(${at.x} ${at.y})`}>
      <circle r="8.5" />
      <path d="M-3.2 -3.2l6.4 6.4m0 -6.4l-6.4 6.4" />
    </g>
  )
}

/** Voters are round and learners are square. */
function Shape({ node, at }: { readonly node: Node; readonly at: Point }): JSX.Element {
  const isLearner = node.membership !== 'voter' && node.membership !== 'leaving'
  const isCrowned = node.role === 'leader' || node.role === 'staleLeader'
  const sign = SIGNS[node.role]
  const side = 2 * NODE_RADIUS
  return (
    <g transform={`translate(${at.x} ${at.y})`}>
      {node.isGroupLeader && <circle class="raft-halo" r={NODE_RADIUS + 5} />}
      <rect
        class="raft-body"
        x={-NODE_RADIUS}
        y={-NODE_RADIUS}
        width={side}
        height={side}
        rx={isLearner ? 9 : NODE_RADIUS}
      />
      {isCrowned && <Crown class="raft-crown" x={-7} y={-19} size={14} />}
      <text class="raft-id" y={isCrowned ? 14 : 6}>
        {node.id}
      </text>
      {sign !== undefined && (
        <g class="raft-sign" transform="translate(19 -19)">
          <circle r="9" />
          <text y="4.5">{sign}</text>
        </g>
      )}
    </g>
  )
}

function Label({ lines, place }: { readonly lines: readonly string[]; readonly place: Place }): JSX.Element {
  const box = labelBoxOf(place)
  const anchor = TEXT_ANCHORS[place.labelSide]
  const x = box.x + box.width * { start: 0, middle: 0.5, end: 1 }[anchor]
  const spareLines =
    (LABEL_LINES_MAX - lines.length) * { above: 1, below: 0, left: 0.5, right: 0.5 }[place.labelSide]
  return (
    <g text-anchor={anchor}>
      {lines.map((line, at) => (
        <text
          key={at}
          class={at === 0 ? 'raft-role' : 'raft-detail'}
          x={x}
          y={box.y + (spareLines + at + 0.75) * LABEL_LINE_HEIGHT}
        >
          {line}
        </text>
      ))}
    </g>
  )
}

function labelLines(node: Node, isObserver: boolean): string[] {
  const { status, lag = 0 } = node
  if (status === undefined) return [roleText(node), ...(node.isGroupLeader ? [t.reportedLeader] : [])]
  const leader = status.leaderId === 0 ? t.knowsNoLeader : t.follows(status.leaderId)
  const view = status.role === 'leader' ? t.inTerm(status.term) : `${t.inTerm(status.term)} · ${leader}`
  const notes = [...(lag > 0 ? [t.behind(formatNumber(lag))] : []), ...(isObserver ? [t.thisConsole] : [])]
  return [roleText(node), view, ...notes].slice(0, LABEL_LINES_MAX)
}
