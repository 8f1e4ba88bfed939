/** Sends a bridge to its node and records the node's report. */
import { type Bridge, sameData } from '@keelson/shared/model'
import type { BridgePortSpec, ItemSpec, ItemStatus } from '@keelson/shared/node-items'
import type { DirectOnNodes } from '../../common/on-nodes.ts'
import { ownValue } from '../../common/own-value.ts'

/** The node's report is the bridge's status. */
export const onNodes: DirectOnNodes<'bridge'> = {
  item: 'bridge',
  assignedTo(state, node) {
    const table = state.table('ovsBridge')
    return table.idsWithPrefix(`${node}/`).map((name) => {
      const { meta, status } = table.get(name)!
      return { kind: 'bridge', name, node, uid: meta.uid, isLeaving: status.phase === 'Deleting' }
    })
  },
  desired(state, name) {
    const bridge = state.table('ovsBridge').get(name)
    return bridge && { uid: bridge.meta.uid, spec: specOf(bridge) }
  },
  removal: (state, name) => specOf(state.table('ovsBridge').get(name)!),
  observed(draft, { isLeaving, name }, { message, phase, status: uplink }) {
    const bridge = draft.get('ovsBridge', name)
    const status: Bridge['status'] = {
      phase: isLeaving ? 'Deleting' : phase,
      message: message || describeUplink(uplink),
      ...(uplink.noCarrier && { noCarrier: true }),
      ...(uplink.noDefaultRoute && { noDefaultRoute: true }),
    }
    if (!bridge || sameData(status, bridge.status)) return

    draft.put('ovsBridge', name, { ...bridge, status })
    if (status.phase === bridge.status.phase) return
    if (phase === 'Ready') draft.event('Normal', 'BridgeReady', `bridge/${name}`, 'made')
    if (phase === 'Failed') draft.event('Warning', 'BridgeFailed', `bridge/${name}`, message)
  },
  removed(draft, { name, node }) {
    draft.remove('ovsBridge', name)
    draft.event('Normal', 'BridgeDeleted', `bridge/${name}`, `removed from node ${node}`)
  },
  forgetNode(draft, node) {
    for (const id of draft.state.table('ovsBridge').idsWithPrefix(`${node}/`)) {
      draft.remove('ovsBridge', id)
    }
  },
}

function describeUplink({ noCarrier, noDefaultRoute }: ItemStatus<'bridge'>): string {
  if (noCarrier) return 'the uplink has no carrier; check the cable and the switch port'
  return noDefaultRoute ? 'the node has no IPv4 default route' : ''
}

function specOf({ meta, spec }: Bridge): ItemSpec<'bridge'> {
  const { accessVlans, bonds = [], datapath, mtuBytes, trial } = spec
  const ports = spec.ports.map((name): BridgePortSpec => {
    const vlanId = ownValue(accessVlans, name)
    return vlanId === undefined && mtuBytes === undefined ? name : { name, vlanId, mtuBytes }
  })

  const bonded = bonds.map(
    ({ lacp, links, mode, name }): BridgePortSpec => ({
      name,
      links,
      mode,
      lacp,
      vlanId: ownValue(accessVlans, name),
      mtuBytes,
    }),
  )

  return { name: meta.name, ports: [...ports, ...bonded], datapath, trial: trial || undefined }
}
