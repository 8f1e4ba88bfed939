/** Builds the OVSDB operations that insert and update bridge ports. */
import {
  assertNoRow,
  CLUSTER_KEY,
  type Mutation,
  mapOf,
  mutateOperation,
  namedUuidRef,
  type Operation,
  setOf,
  UID_KEY,
  updateOperation,
  uuidCondition,
  uuidRef,
} from '../ovsdb/index.ts'
import { linkColumns, managedSettingsTag, portColumns } from './port-settings.ts'
import type { PortSpec } from './spec.ts'
import { MANAGED_SETTINGS_KEY, type SwitchPort } from './switch.ts'

/** Identifies the owner of a bridge. */
export interface BridgeOwner {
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
  owner: BridgeOwner,
  moving: ReadonlySet<string> = new Set(),
): readonly Operation[] {
  const { links, name } = port
  const row = {
    name,
    interfaces: setOf(links.map((_, each) => namedUuidRef(`link${index}_${each}`))),
    external_ids: marksOf(port, owner),
    ...portColumns(port),
  }

  return [
    assertNoRow('Port', name),
    ...links.flatMap((link, each) => insertLink(port, link, `link${index}_${each}`, moving)),
    { op: 'insert', table: 'Port', 'uuid-name': `port${index}`, row },
  ]
}

/** Gives a port that is there its marks, links and settings. Links that stay are not touched. */
export function updatePort(
  before: SwitchPort,
  port: PortSpec,
  index: number,
  owner: BridgeOwner,
  moving: ReadonlySet<string>,
): readonly Operation[] {
  const self = uuidCondition(before.row)
  const kept = before.links.filter(({ name }) => port.links.includes(name))
  const gone = before.links.filter((link) => !kept.includes(link))
  const fresh = port.links.filter((name) => !kept.some((link) => link.name === name))
  const name = (each: number) => `link${index}_${each}`

  // A port without any link is refused, even for a moment.
  const moves: readonly Mutation[] = [
    ['interfaces', 'insert', setOf(fresh.map((_, each) => namedUuidRef(name(each))))],
    ['interfaces', 'delete', setOf(gone.map(({ row }) => uuidRef(row)))],
  ]

  return [
    ...fresh.flatMap((link, each) => insertLink(port, link, name(each), moving)),
    mutateOperation(
      'Port',
      [self],
      // A key that is there keeps its value when it is inserted again.
      ['external_ids', 'delete', setOf([UID_KEY, CLUSTER_KEY, MANAGED_SETTINGS_KEY])],
      ['external_ids', 'insert', marksOf(port, owner)],
      ...moves,
    ),
    ...updateOperation('Port', self, portColumns(port, before)),
    ...kept.flatMap(({ row }) =>
      updateOperation('Interface', uuidCondition(row), linkColumns(port, before)),
    ),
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
    ...(moving.has(name) ? [] : [assertNoRow('Interface', name)]),
    { op: 'insert', table: 'Interface', 'uuid-name': id, row },
  ]
}

function marksOf(port: PortSpec, { clusterId, uid }: BridgeOwner): unknown {
  const asked = managedSettingsTag(port)
  return mapOf({
    [UID_KEY]: uid,
    [CLUSTER_KEY]: clusterId,
    ...(asked && { [MANAGED_SETTINGS_KEY]: asked }),
  })
}
