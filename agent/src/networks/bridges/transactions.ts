/**
 * Builds the OVSDB transaction for each bridge step. Each first asserts that its rows still exist
 * and are Keelson's, so a concurrent change aborts it without effect.
 */
import {
  assertNoRow,
  assertRows,
  CLUSTER_KEY,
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
import { type BridgeOwner, insertPort, updatePort } from './port-transactions.ts'
import type { Datapath, PortSpec } from './spec.ts'
import type { BridgeStep } from './step.ts'
import { OVS_DATABASE, type SwitchBridge } from './switch.ts'

const DATAPATH_TYPES: Readonly<Record<Datapath, string>> = { System: 'system', Userspace: 'netdev' }

/** Makes a bridge with its ports. */
export function makeBridge(
  { spec, uid }: Extract<BridgeStep, { type: 'Make' }>,
  clusterId: string,
): readonly Operation[] {
  const { datapath, name, ports } = spec
  const rows = ports.map((_, index) => namedUuidRef(`port${index}`))
  const row = {
    name,
    datapath_type: DATAPATH_TYPES[datapath],
    ports: setOf([namedUuidRef('own'), ...rows]),
    external_ids: mapOf({ [UID_KEY]: uid, [CLUSTER_KEY]: clusterId }),
  }

  return [
    assertNoRow('Bridge', name),
    ...insertOwnPort(name),
    ...ports.flatMap((port, index) => insertPort(port, index, { uid, clusterId })),
    { op: 'insert', table: 'Bridge', 'uuid-name': 'bridge', row },
    mutateOperation(OVS_DATABASE, [], ['bridges', 'insert', namedUuidRef('bridge')]),
  ]
}

/** Changes datapath and ports of a bridge of ours. */
export function changeBridge(
  { datapath, remove, set, uid }: Extract<BridgeStep, { type: 'Change' }>,
  bridge: SwitchBridge,
  clusterId: string,
): readonly Operation[] {
  const owner = { uid, clusterId }
  const self = uuidCondition(bridge.row)
  const ours = bridge.ports.filter((port) => port.uid === uid)
  const moving = new Set(ours.flatMap(({ links }) => links.map(({ name }) => name)))
  return [
    oursIs(bridge),
    ...(datapath
      ? updateOperation('Bridge', self, { datapath_type: DATAPATH_TYPES[datapath] })
      : []),
    ...set.flatMap((port, index) => {
      const before = bridge.ports.find(({ name }) => name === port.name)
      if (before) return updatePort(before, port, index, owner, moving)
      return [
        ...insertPort(port, index, owner, moving),
        mutateOperation('Bridge', [self], ['ports', 'insert', namedUuidRef(`port${index}`)]),
      ]
    }),
    ...bridge.ports
      .filter(({ name }) => remove.includes(name))
      .map(({ row }) => mutateOperation('Bridge', [self], ['ports', 'delete', uuidRef(row)])),
  ]
}

/**
 * Adds a port and gives the bridge the node's `mac`, so DHCP leases and switch MAC tables stay
 * valid. `ovs-ctl --delete-transient-ports` removes the port at boot.
 */
export function attachManagementPort(
  bridge: SwitchBridge,
  port: PortSpec,
  { clusterId, uid }: BridgeOwner,
  mac: string,
): readonly Operation[] {
  const self = uuidCondition(bridge.row)
  const named = ['name', '==', port.name]
  return [
    ...changeBridge({ type: 'Change', uid, set: [port], remove: [] }, bridge, clusterId),
    mutateOperation('Bridge', [self], ['other_config', 'insert', mapOf({ hwaddr: mac })]),
    mutateOperation('Port', [named], ['other_config', 'insert', mapOf({ transient: 'true' })]),
  ]
}

/** Undoes `attachManagementPort`, as far as it was done. */
export function detachManagementPort(
  bridge: SwitchBridge,
  port: string,
  mac: string,
): readonly Operation[] {
  const self = uuidCondition(bridge.row)
  const rows = bridge.ports.filter(({ name, uid }) => name === port && uid === bridge.uid)
  return [
    oursIs(bridge),
    mutateOperation('Bridge', [self], ['other_config', 'delete', mapOf({ hwaddr: mac })]),
    ...rows.map(({ row }) => mutateOperation('Bridge', [self], ['ports', 'delete', uuidRef(row)])),
  ]
}

/** Removes a bridge of ours. Its ports go with it. */
export function removeBridge(bridge: SwitchBridge): readonly Operation[] {
  return [
    oursIs(bridge),
    mutateOperation(OVS_DATABASE, [], ['bridges', 'delete', uuidRef(bridge.row)]),
  ]
}

/** Operations that wait until ovs-vswitchd sees that a link is up. */
export function waitForLinkUpOperations(name: string): readonly Operation[] {
  const rows = [{ admin_state: 'up' }]
  return [{ ...assertRows('Interface', [['name', '==', name]], rows), timeout: 5_000 }]
}

/**
 * Each bridge has an internal port with its own name. Only ports listed in the desired state are
 * marked as ports.
 */
function insertOwnPort(name: string): readonly Operation[] {
  const link = { name, type: 'internal' }
  return [
    assertNoRow('Port', name),
    assertNoRow('Interface', name),
    { op: 'insert', table: 'Interface', 'uuid-name': 'ownlink', row: link },
    {
      op: 'insert',
      table: 'Port',
      'uuid-name': 'own',
      row: { name, interfaces: namedUuidRef('ownlink') },
    },
  ]
}

/** Ends the transaction unless the bridge is there and carries our mark. */
function oursIs({ name, row, uid }: SwitchBridge): Operation {
  const marked = ['external_ids', 'includes', mapOf({ [UID_KEY]: uid ?? '' })]
  return assertRows('Bridge', [uuidCondition(row), marked], [{ name }])
}
