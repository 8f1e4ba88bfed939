/**
 * Builds the OVSDB transaction for each bridge step. Each first asserts that its rows still exist
 * and are Keelson's, so a concurrent change aborts it without effect.
 */
import {
  CLUSTER_KEY,
  changeOf,
  isRow,
  mapOf,
  newRow,
  noneOf,
  type Operation,
  rowOf,
  setOf,
  UID_KEY,
  updateOf,
  waitFor,
} from '../ovsdb/index.ts'
import { insertPort, type Owner, updatePort } from './port-transactions.ts'
import type { Datapath, PortSpec } from './spec.ts'
import type { BridgeStep } from './step.ts'
import { DATABASE, type SwitchBridge } from './switch.ts'

const DATAPATH_TYPES: Readonly<Record<Datapath, string>> = { System: 'system', Userspace: 'netdev' }

/** Makes a bridge with its ports. */
export function makeBridge(
  { spec, uid }: Extract<BridgeStep, { type: 'Make' }>,
  clusterId: string,
): readonly Operation[] {
  const { datapath, name, ports } = spec
  const rows = ports.map((_, index) => newRow(`port${index}`))
  const row = {
    name,
    datapath_type: DATAPATH_TYPES[datapath],
    ports: setOf([newRow('own'), ...rows]),
    external_ids: mapOf({ [UID_KEY]: uid, [CLUSTER_KEY]: clusterId }),
  }
  return [
    noneOf('Bridge', name),
    ...insertOwnPort(name),
    ...ports.flatMap((port, index) => insertPort(port, index, { uid, clusterId })),
    { op: 'insert', table: 'Bridge', 'uuid-name': 'bridge', row },
    changeOf(DATABASE, [], ['bridges', 'insert', newRow('bridge')]),
  ]
}

/** Changes datapath and ports of a bridge of ours. */
export function changeBridge(
  { datapath, remove, set, uid }: Extract<BridgeStep, { type: 'Change' }>,
  bridge: SwitchBridge,
  clusterId: string,
): readonly Operation[] {
  const owner = { uid, clusterId }
  const self = isRow(bridge.row)
  const ours = bridge.ports.filter((port) => port.uid === uid)
  const moving = new Set(ours.flatMap(({ links }) => links.map(({ name }) => name)))
  return [
    oursIs(bridge),
    ...(datapath ? updateOf('Bridge', self, { datapath_type: DATAPATH_TYPES[datapath] }) : []),
    ...set.flatMap((port, index) => {
      const before = bridge.ports.find(({ name }) => name === port.name)
      if (before) return updatePort(before, port, index, owner, moving)
      return [
        ...insertPort(port, index, owner, moving),
        changeOf('Bridge', [self], ['ports', 'insert', newRow(`port${index}`)]),
      ]
    }),
    ...bridge.ports
      .filter(({ name }) => remove.includes(name))
      .map(({ row }) => changeOf('Bridge', [self], ['ports', 'delete', rowOf(row)])),
  ]
}

/**
 * Adds a port and gives the bridge the node's `mac`, so DHCP leases and switch MAC tables stay
 * valid. `ovs-ctl --delete-transient-ports` removes the port at boot.
 */
export function takeIn(
  bridge: SwitchBridge,
  port: PortSpec,
  { clusterId, uid }: Owner,
  mac: string,
): readonly Operation[] {
  const self = isRow(bridge.row)
  const named = ['name', '==', port.name]
  return [
    ...changeBridge({ type: 'Change', uid, set: [port], remove: [] }, bridge, clusterId),
    changeOf('Bridge', [self], ['other_config', 'insert', mapOf({ hwaddr: mac })]),
    changeOf('Port', [named], ['other_config', 'insert', mapOf({ transient: 'true' })]),
  ]
}

/** Undoes `attachManagementPort`, as far as it was done. */
export function letGo(bridge: SwitchBridge, port: string, mac: string): readonly Operation[] {
  const self = isRow(bridge.row)
  const rows = bridge.ports.filter(({ name, uid }) => name === port && uid === bridge.uid)
  return [
    oursIs(bridge),
    changeOf('Bridge', [self], ['other_config', 'delete', mapOf({ hwaddr: mac })]),
    ...rows.map(({ row }) => changeOf('Bridge', [self], ['ports', 'delete', rowOf(row)])),
  ]
}

/** Removes a bridge of ours. Its ports go with it. */
export function removeBridge(bridge: SwitchBridge): readonly Operation[] {
  return [oursIs(bridge), changeOf(DATABASE, [], ['bridges', 'delete', rowOf(bridge.row)])]
}

/** Operations that wait until ovs-vswitchd sees that a link is up. */
export function isSwitchedOn(name: string): readonly Operation[] {
  const rows = [{ admin_state: 'up' }]
  return [{ ...waitFor('Interface', [['name', '==', name]], rows), timeout: 5_000 }]
}

/**
 * Each bridge has an internal port with its own name. Only ports listed in the desired state are
 * marked as ports.
 */
function insertOwnPort(name: string): readonly Operation[] {
  const link = { name, type: 'internal' }
  return [
    noneOf('Port', name),
    noneOf('Interface', name),
    { op: 'insert', table: 'Interface', 'uuid-name': 'ownlink', row: link },
    {
      op: 'insert',
      table: 'Port',
      'uuid-name': 'own',
      row: { name, interfaces: newRow('ownlink') },
    },
  ]
}

/** Ends the transaction unless the bridge is there and carries our mark. */
function oursIs({ name, row, uid }: SwitchBridge): Operation {
  const marked = ['external_ids', 'includes', mapOf({ [UID_KEY]: uid ?? '' })]
  return waitFor('Bridge', [isRow(row), marked], [{ name }])
}
