/** Builds the OVSDB operations that insert and update bridge ports. */
import {
  CLUSTER_KEY,
  changeOf,
  isRow,
  type Mutation,
  mapOf,
  newRow,
  noneOf,
  type Operation,
  rowOf,
  setOf,
  UID_KEY,
  updateOf,
} from '../ovsdb/index.ts'
import { askedOf, linkColumns, portColumns } from './port-settings.ts'
import type { PortSpec } from './spec.ts'
import { ASKED_KEY, type SwitchPort } from './switch.ts'

/** Identifies the owner of a bridge. */
export interface Owner {
  readonly uid: string
  readonly clusterId: string
}

/**
 * Inserts a port, as the row `port<index>`. Links in `moving` leave another port of the bridge in
 * the same transaction.
 */
export function insertPort(
  port: PortSpec,
  index: number,
  owner: Owner,
  moving: ReadonlySet<string> = new Set(),
): readonly Operation[] {
  const { links, name } = port
  const row = {
    name,
    interfaces: setOf(links.map((_, each) => newRow(`link${index}_${each}`))),
    external_ids: marksOf(port, owner),
    ...portColumns(port),
  }
  return [
    noneOf('Port', name),
    ...links.flatMap((link, each) => insertLink(port, link, `link${index}_${each}`, moving)),
    { op: 'insert', table: 'Port', 'uuid-name': `port${index}`, row },
  ]
}

/** Gives a port that is there its marks, links and settings. Links that stay are not touched. */
export function updatePort(
  before: SwitchPort,
  port: PortSpec,
  index: number,
  owner: Owner,
  moving: ReadonlySet<string>,
): readonly Operation[] {
  const self = isRow(before.row)
  const kept = before.links.filter(({ name }) => port.links.includes(name))
  const gone = before.links.filter((link) => !kept.includes(link))
  const fresh = port.links.filter((name) => !kept.some((link) => link.name === name))
  const name = (each: number) => `link${index}_${each}`
  // A port without any link is refused, even for a moment.
  const moves: readonly Mutation[] = [
    ['interfaces', 'insert', setOf(fresh.map((_, each) => newRow(name(each))))],
    ['interfaces', 'delete', setOf(gone.map(({ row }) => rowOf(row)))],
  ]
  return [
    ...fresh.flatMap((link, each) => insertLink(port, link, name(each), moving)),
    changeOf(
      'Port',
      [self],
      // A key that is there keeps its value when it is inserted again.
      ['external_ids', 'delete', setOf([UID_KEY, CLUSTER_KEY, ASKED_KEY])],
      ['external_ids', 'insert', marksOf(port, owner)],
      ...moves,
    ),
    ...updateOf('Port', self, portColumns(port, before)),
    ...kept.flatMap(({ row }) => updateOf('Interface', isRow(row), linkColumns(port, before))),
  ]
}

function insertLink(
  port: PortSpec,
  name: string,
  id: string,
  moving: ReadonlySet<string>,
): readonly Operation[] {
  const row = { name, type: '', ...linkColumns(port) }
  return [
    ...(moving.has(name) ? [] : [noneOf('Interface', name)]),
    { op: 'insert', table: 'Interface', 'uuid-name': id, row },
  ]
}

function marksOf(port: PortSpec, { clusterId, uid }: Owner): unknown {
  const asked = askedOf(port)
  return mapOf({ [UID_KEY]: uid, [CLUSTER_KEY]: clusterId, ...(asked && { [ASKED_KEY]: asked }) })
}
