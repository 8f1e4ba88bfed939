/** Lays out external networks, routers, networks and VMs as a tree, from left to right. */

/** A box of the diagram. */
export interface Vertex {
  /** Such as "router/edge". */
  readonly id: string
  readonly column: number
  /** The connected vertices in earlier columns. The first one decides the position. */
  readonly parents: readonly string[]
}

/** The row of each vertex. Leaves get a row each, and a parent is level with its first child. */
export function assignRows(vertices: readonly Vertex[]): ReadonlyMap<string, number> {
  const ids = new Set(vertices.map(({ id }) => id))
  const children = Map.groupBy(vertices, ({ parents }) => parents.find((id) => ids.has(id)))
  const rows = new Map<string, number>()
  let nextRow = 0

  const place = ({ id }: Vertex): void => {
    rows.set(id, nextRow)
    const below = children.get(id)
    if (below) below.forEach(place)
    else nextRow++
  }

  children.get(undefined)?.forEach(place)
  return rows
}
