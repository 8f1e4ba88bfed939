/**
 * The bridge driver of simulated nodes: the real planner and checks over in-memory bridges, which
 * carry no packets.
 */
import type { ItemDriver } from '../../reconcile/index.ts'
import type { NodeLinks } from './host-links.ts'
import { type ObservedBridge, observeBridges, planBridgeItem } from './plan-bridge.ts'
import { checkStep, findManagementPort, withoutPort } from './port-check.ts'
import { bondSettings, managedSettingsTag } from './port-settings.ts'
import type { PortSpec } from './spec.ts'
import type { BridgeStep } from './step.ts'
import type { SwitchBridge, SwitchLink, SwitchPort } from './switch.ts'

/** A bridge driver whose bridges tests can list. */
export interface SimulatedBridges extends ItemDriver<'bridge', BridgeStep> {
  list(): ReadonlyMap<string, ObservedBridge>
}

/** Simulates bridges in memory, on a node whose first link in `names` leads to the coordinator. */
export function simulateBridges(names: readonly string[]): SimulatedBridges {
  const links = inventLinks(names)
  let bridges: readonly SwitchBridge[] = []

  function portOf(spec: PortSpec, uid: string): SwitchPort {
    const { name, vlanId } = spec
    return {
      row: name,
      name,
      uid,
      vlanId,
      ...bondSettings(spec),
      asked: managedSettingsTag(spec),
      links: spec.links.map((link) => linkOf(link, spec)),
    }
  }

  function linkOf(name: string, { bond, mtuBytes }: PortSpec): SwitchLink {
    const isThere = names.includes(name)
    const error = isThere ? undefined : `could not open network device ${name} (No such device)`
    return {
      row: name,
      name,
      isInternal: false,
      number: isThere ? 1 : -1,
      error,
      isDown: false,
      hasCarrier: isThere,
      speedBps: 25e9,
      mtuBytes,
      wantedMtuBytes: mtuBytes,
      isAgreed: bond && bond.lacp !== 'Off' ? true : undefined,
    }
  }

  function change(step: Extract<BridgeStep, { type: 'Change' }>, bridge: SwitchBridge) {
    const { datapath, remove, set, uid } = step
    const gone = new Set([...remove, ...set.map(({ name }) => name)])
    const kept = bridge.ports.filter(({ name }) => !gone.has(name))
    return {
      ...bridge,
      ports: [...kept, ...set.map((port) => portOf(port, uid))],
      ...(datapath && { datapathType: datapath === 'Userspace' ? 'netdev' : 'system' }),
    }
  }

  return {
    mode: 'Item',
    kind: 'bridge',
    capabilities: () => ['bridge'],
    list: () => observeBridges(bridges),
    plan: async (item) => planBridgeItem(item, observeBridges(bridges)),
    async perform(step) {
      const isTrial = step.type === 'Make' ? step.spec.trial : step.type === 'Change' && step.trial
      // Simulated nodes can always reach their coordinators.
      const way = isTrial ? findManagementPort(step, links, bridges) : undefined
      const checked = way ? withoutPort(step, way.port) : step
      if (checked) checkStep(checked, links, bridges)

      if (step.type === 'Make') {
        const { datapath, name, ports } = step.spec
        const empty = { row: name, name, uid: step.uid, datapathType: '', ports: [] }
        const { uid } = step
        const made = change({ type: 'Change', uid, datapath, set: ports, remove: [] }, empty)
        bridges = [...bridges, made]
      }

      if (step.type === 'Remove') bridges = bridges.filter(({ uid }) => uid !== step.uid)

      if (step.type === 'Change') {
        bridges = bridges.map((each) => (each.uid === step.uid ? change(step, each) : each))
      }
    },
  }
}

function inventLinks(names: readonly string[]): NodeLinks {
  const [first = ''] = names
  const exit = { address: '0.0.0.0', prefixLength: 0, metric: 0, link: first }
  return {
    names,
    lower: new Map(),
    master: new Map(),
    addresses: new Map([[first, ['192.0.2.2']]]),
    routes: [exit],
    coordinators: ['192.0.2.1'],
  }
}
