/** Values by MQTT name or filter, with a node for each level, so that matching visits only the branches that fit. */
import { isOpenToWildcard } from '../../../base/mqtt/names.ts'

interface Node<Value> {
  readonly parent: Node<Value> | undefined
  readonly level: string
  value: Value | undefined
  children: Map<string, Node<Value>> | undefined
}

/** The nodes at one `depth` that a search has yet to visit. A node is skipped unless it is a descendant of `from`. */
interface Branches<Value> {
  readonly nodes: Iterator<Node<Value>>
  readonly depth: number
  readonly from?: Node<Value>
}

export class LevelTree<Value> {
  size = 0
  /** The number of nodes, excluding the root. */
  nodeCount = 0
  readonly #root: Node<Value> = { parent: undefined, level: '', value: undefined, children: undefined }
  /** For each depth, the nodes by the text of their level. A single node is stored without a set, to save memory. */
  readonly #index: Map<string, Node<Value> | Set<Node<Value>>>[] = []

  get(text: string): Value | undefined {
    let node: Node<Value> | undefined = this.#root
    for (const level of text.split('/')) node = node?.children?.get(level)
    return node?.value
  }

  /** Adds a value under a name or filter that has none yet. */
  add(text: string, value: Value): void {
    let node = this.#root
    for (const [depth, level] of text.split('/').entries()) {
      let child = node.children?.get(level)
      if (child === undefined) {
        child = { parent: node, level, value: undefined, children: undefined }
        this.#addToIndex(child, depth)
        node.children = (node.children ?? new Map<string, Node<Value>>()).set(level, child)
        this.nodeCount++
      }
      node = child
    }
    node.value = value
    this.size++
  }

  /** Deletes the value of a name or filter, which must have one. */
  delete(text: string): void {
    this.#prune(this.#root, text.split('/'), 0)
    this.size--
  }

  /** For a tree of filters: returns the values of the filters that match a name. */
  filtersOf(name: string): Value[] {
    const found: Value[] = []
    const levels = name.split('/')
    const visit = (node: Node<Value> | undefined, depth: number): void => {
      if (node === undefined) return
      const level = levels[depth]
      const isOpen = isOpenToWildcard(level ?? '', depth)
      const rest = isOpen ? node.children?.get('#')?.value : undefined
      if (rest !== undefined) found.push(rest)
      if (level !== undefined) {
        visit(node.children?.get(level), depth + 1)
        if (isOpen) visit(node.children?.get('+'), depth + 1)
      } else if (node.value !== undefined) found.push(node.value)
    }
    visit(this.#root, 0)
    return found
  }

  /**
   * For a tree of names: yields the values of the names that a filter matches, in no defined order. Every other node that is
   * visited yields `undefined`, so that the caller can pause a long search. A name that is added or deleted meanwhile may be
   * left out.
   */
  *search(filter: string): Generator<Value | undefined> {
    const levels = filter.split('/')
    const stack: Branches<Value>[] = [{ nodes: [this.#root].values(), depth: 0 }]
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const next = top.nodes.next()
      if (next.done === true) {
        stack.pop()
        continue
      }
      let { depth } = top
      let node = isOnPath(next.value, depth, top.from, levels) ? next.value : undefined
      while (node !== undefined && isLiteral(levels[depth])) node = node.children?.get(levels[depth++] ?? '')
      const isRest = depth >= levels.length - 1 && levels.at(-1) === '#'
      const isEnd = depth === levels.length
      yield isRest || isEnd ? node?.value : undefined
      if (node?.children !== undefined && (isRest || !isEnd))
        stack.push(this.#branches(node, node.children, depth, levels))
    }
  }

  /**
   * The nodes to visit for a wildcard: the children or, if they are fewer, the nodes that have a later level of the
   * filter. So `sites/+/device7` visits only the sites that have this device.
   */
  #branches(
    from: Node<Value>,
    children: ReadonlyMap<string, Node<Value>>,
    depth: number,
    levels: readonly string[],
  ): Branches<Value> {
    let fewest: typeof children | ReadonlySet<Node<Value>> = children
    let fewestAt = depth
    for (let at = depth + 1; at < levels.length; at++) {
      if (!isLiteral(levels[at])) continue
      const found = this.#index[at]?.get(levels[at] ?? '')
      const nodes = found instanceof Set ? found : new Set(found && [found])
      if (nodes.size >= fewest.size) continue
      fewest = nodes
      fewestAt = at
    }
    return { nodes: fewest.values(), depth: fewestAt + 1, from }
  }

  #addToIndex(node: Node<Value>, depth: number): void {
    const byLevel = (this.#index[depth] ??= new Map<string, Node<Value> | Set<Node<Value>>>())
    const others = byLevel.get(node.level)
    if (others instanceof Set) others.add(node)
    else byLevel.set(node.level, others === undefined ? node : new Set([others, node]))
  }

  #deleteFromIndex(node: Node<Value>, depth: number): void {
    const nodes = this.#index[depth]?.get(node.level)
    if (nodes instanceof Set && nodes.size > 1) nodes.delete(node)
    else this.#index[depth]?.delete(node.level)
  }

  /** Clears the value at `levels`, and returns whether the node is empty then. */
  #prune(node: Node<Value>, levels: readonly string[], depth: number): boolean {
    const level = levels[depth]
    if (level === undefined) node.value = undefined
    else {
      const child = node.children?.get(level)
      if (child !== undefined && this.#prune(child, levels, depth + 1)) {
        node.children?.delete(level)
        this.#deleteFromIndex(child, depth)
        this.nodeCount--
      }
      if (node.children?.size === 0) node.children = undefined
    }
    return node.value === undefined && node.children === undefined
  }
}

/** Whether a node lies below `from`, and the levels between them match the filter. Only the root has no `from`. */
function isOnPath<Value>(
  node: Node<Value>,
  depth: number,
  from: Node<Value> | undefined,
  levels: readonly string[],
): boolean {
  if (from === undefined || node === from) return true
  const wanted = levels[depth - 1]
  const matches = isLiteral(wanted) ? wanted === node.level : isOpenToWildcard(node.level, depth - 1)
  return matches && node.parent !== undefined && isOnPath(node.parent, depth - 1, from, levels)
}

function isLiteral(level: string | undefined): boolean {
  return level !== undefined && level !== '+' && level !== '#'
}
