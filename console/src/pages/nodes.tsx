/** All nodes as a table. */
import { type Node, RACK_LABEL } from '@keelson/shared/model'
import { getNode, listNodes } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { NODE_ACTIONS } from '../actions/index.ts'
import { State } from '../components/index.ts'
import { useRacks } from '../data/index.ts'
import { bytes } from '../format.ts'
import { routeHref } from '../route.ts'
import { PROBLEM_LABELS, type StatusLabel } from '../status-labels.ts'
import { Conditions, resourcePage } from './resource-list/index.ts'

function stateOf({ spec, status }: Node): StatusLabel {
  if (status.phase === 'Offline') return ['bad', 'Offline']
  if (status.phase === 'Pending') return ['work', 'Pending']
  if (status.maintenanceUntil !== undefined) return ['hold', 'Maintenance']
  return spec.schedulable ? ['ok', spec.witness ? 'Witness' : 'Online'] : ['hold', 'Cordoned']
}

/** What the racks page marks the node with. */
function Problem({ of: { meta } }: { readonly of: Node }): JSX.Element {
  const summaries = useRacks().value?.domains.flatMap(({ nodes }) => nodes)
  const label = PROBLEM_LABELS[summaries?.find(({ name }) => name === meta.name)?.trouble ?? '']
  return label ? <State tone={label[0]}>{label[1]}</State> : <>–</>
}

export const Nodes = resourcePage({
  page: 'nodes',
  title: 'Nodes',
  noun: 'node',
  command: 'node',
  about:
    'A node is a server that runs the Keelson agent. Add one with "keelson node add --agent-only".',
  source: { method: listNodes, on: ['node'], rowsOf: ({ nodes }) => nodes },
  get: getNode,
  rowOf: ({ node }) => node,
  stateOf,
  properties: [
    ['Problem', (node) => <Problem of={node} />],
    ['Rack', ({ meta }) => meta.labels[RACK_LABEL] ?? meta.labels.rack ?? '–'],
    ['Address', ({ status }) => status.address, 'status.address'],
    [
      'CPUs',
      ({ status }) => (status.capacity?.cpuMillis ?? 0) / 1_000,
      '-status.capacity.cpuMillis',
    ],
    [
      'Memory',
      ({ status }) => bytes(status.capacity?.memoryBytes ?? 0),
      '-status.capacity.memoryBytes',
    ],
    ['Agent', ({ status }) => status.agentVersion, 'status.agentVersion'],
  ],
  actions: NODE_ACTIONS,
  sections: ({ of }: { readonly of: Node }) => (
    <>
      <p>
        <a href={routeHref('hosts', of.meta.name)}>Hardware, VMs and replicas</a>
      </p>
      <Conditions of={of.status.conditions} />
    </>
  ),
})
