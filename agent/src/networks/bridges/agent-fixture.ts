/** Test fixture: runs the bridge driver against a test Open vSwitch. */
import type { DesiredItem } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { type CreateDriver, type Runner, startRunner } from '../../reconcile/index.ts'
import { createBridgeDriver } from './driver.ts'
import type { TestSwitch } from './switch-fixture.ts'

const silent = { debug() {}, info() {}, warn() {} }
/** Where the agents of these tests look for their coordinator. */
export const COORDINATOR = '192.0.2.1:7443'

/** Starts a runner that knows only its desired state. */
export function startBridges(node: TestSwitch): Runner {
  const parts = { clock: systemClock, rng: seededRng(1) }
  const readLinks = () => node.readLinks([COORDINATOR])
  const { runner, socket } = node
  const driver: CreateDriver = ({ wake }) =>
    createBridgeDriver({ ...parts, runner, socket, readLinks, clusterId: () => 'c1' }, () => wake())

  return startRunner([driver], { ...parts, log: silent, onChange: () => undefined })
}

/** A bridge item for a desired state. */
export function bridgeItem(
  uid: string,
  name: string,
  ports: readonly unknown[],
  rest: object = {},
): DesiredItem {
  const spec = { name, ports, datapath: 'Userspace', ...rest }
  return { kind: 'bridge', uid, intent: 'Present', spec }
}

/** A bridge item that is marked for deletion. */
export function absentBridgeItem(item: DesiredItem): DesiredItem {
  return { ...item, intent: 'Absent' }
}

const SETTINGS = {
  Bridge: 'name,ports,datapath_type,external_ids,other_config,fail_mode,controller',
  Port: 'name,interfaces,tag,trunks,bond_mode,lacp,external_ids,other_config',
  Interface: 'name,type,options,mtu_request,external_ids,other_config',
}

/** All explicit settings of a bridge, its ports and their interfaces. */
export function readBridgeSettings({ vsctl }: TestSwitch, name: string): string {
  const lines = (...args: string[]) =>
    vsctl(...args)
      .split('\n')
      .filter(Boolean)

  const show = (table: keyof typeof SETTINGS, rows: readonly string[]) =>
    vsctl(`--columns=_uuid,${SETTINGS[table]}`, 'list', table, ...rows)

  const ports = lines('list-ports', name)
  const links = lines('list-ifaces', name)
  return show('Bridge', [name]) + show('Port', ports) + show('Interface', links)
}
