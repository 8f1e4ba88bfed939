import { bridgeCodec, bridgeSpecCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import { type BridgeSpec, checkName } from '@keelson/shared/model'
import { findNode } from '../common/lookup.ts'
import { onHosts } from '../common/on-host.ts'
import { invalid } from '../common/refuse.ts'
import { defineResource } from '../kind.ts'
import { checkBridgeUnused } from '../network/physical.ts'
import { OWN_BRIDGE } from '../network/records.ts'
import { admitBridgeSpec } from './admit.ts'
import { describePorts, toldBridge } from './desired-item.ts'

/** Linux has no longer names for devices, and a bridge is one. */
const LONGEST_NAME = 15

/** How bridges are decided and told to hosts. */
export const rules = onHosts({
  kind: 'ovsBridge',
  noun: 'bridge',
  missing:
    'Open vSwitch is not responding on the node (Debian: apt-get install openvswitch-switch)',
  describe: describePorts,
  item: toldBridge,
  checkUnused: checkBridgeUnused,
  check(name, spec, others) {
    checkName('bridge', name, LONGEST_NAME)
    const wanted = new Set(holdings(spec).map(({ device }) => device))
    if (wanted.has(name)) invalid(`bridge "${name}" cannot have a port or bond of its own name`)
    if (name === OWN_BRIDGE || wanted.has(OWN_BRIDGE))
      invalid(`${OWN_BRIDGE} is reserved for overlay networks; use another name`)
    for (const other of others) {
      const taken = holdings(other.spec).find(({ device }) => wanted.has(device))
      if (taken === undefined) continue
      const { bond, device } = taken
      const owner = `${bond ? `bond "${bond}" of ` : ''}bridge "${other.meta.name}"`
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `port ${device} of ${spec.node} already belongs to ${owner}`,
        { reason: 'in-use' },
      )
    }
  },
})

/** The names that only one bridge of a host can have. */
function holdings({ bonds = [], ports }: BridgeSpec) {
  return [
    ...[...ports, ...bonds.map(({ name }) => name)].map((device) => ({ device, bond: '' })),
    ...bonds.flatMap(({ links, name: bond }) => links.map((device) => ({ device, bond }))),
  ]
}

/** Bridges in the API. */
export const bridges = defineResource({
  message: 'Bridge',
  kind: 'ovsBridge',
  noun: 'bridge',
  codec: bridgeCodec,
  find: rules.find,
  selects({ node = '' }, state) {
    if (node !== '') findNode(state, node)
    return ({ spec }) => node === '' || spec.node === node
  },
  written: {
    codec: bridgeSpecCodec,
    admit: admitBridgeSpec,
    creates: 'CreateBridge',
    updates: 'UpdateBridge',
    deletes: 'DeleteBridge',
  },
})
