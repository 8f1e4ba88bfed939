/** The page that lists and manages the Open vSwitch bridges of all nodes. */
import { type Bridge, localName, scopeOf } from '@keelson/shared/model'
import { getBridge, listBridges } from '@keelson/shared/web'
import type { StatusLabel } from '../../status-labels.ts'
import { resourcePage } from '../resource-list/index.ts'
import { BRIDGE_ACTIONS, CREATE_BRIDGE, uplinksOf } from './bridge-actions.ts'

/** A bridge's own name is unique only on its node. */
function withNode(bridge: Bridge): Bridge {
  return { ...bridge, meta: { ...bridge.meta, name: `${bridge.spec.node}/${bridge.meta.name}` } }
}

function stateOf({ status: { noCarrier, phase } }: Bridge): StatusLabel {
  if (phase !== 'Ready') return [phase === 'Failed' ? 'bad' : 'work', phase]
  return noCarrier ? ['warn', 'No carrier'] : ['ok', phase]
}

export const Bridges = resourcePage({
  page: 'bridges',
  title: 'Bridges',
  noun: 'bridge',
  command: 'bridge',
  about: "A bridge connects VLAN and flat networks to a node's physical interfaces.",
  source: {
    method: listBridges,
    on: ['ovsBridge'],
    rowsOf: ({ bridges }) => bridges.map(withNode),
  },
  get: getBridge,
  requestOf: (id) => ({ node: scopeOf(id), name: localName(id) }),
  rowOf: ({ bridge }) => bridge && withNode(bridge),
  stateOf,
  properties: [
    ['Ports', uplinksOf],
    ['MTU', ({ spec }) => spec.mtuBytes ?? '–'],
    ['Message', ({ status }) => status.message || '–'],
  ],
  filters: { node: 'spec.node' },
  orderBy: 'spec.node',
  create: CREATE_BRIDGE,
  actions: BRIDGE_ACTIONS,
})
