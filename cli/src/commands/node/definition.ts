/** Configures the generic resource commands, such as `list`, `show` and `delete`, for nodes. */
import {
  type DeleteNodeResponse,
  NodeServiceService,
  type Taint,
  UpdateNodeResponse,
} from '@keelson/shared/api'
import { describe, type View } from '../../output/index.ts'
import { outcomeView, type Resource, rowView } from '../../resource/index.ts'
import { checkLostResourceFlags, lostResourceFlags } from '../../verb/index.ts'
import { nodeKind } from './kind.ts'
import { describeNode } from './show.ts'

/** The node resource. */
export const nodeDefinition: Resource<'Node'> = {
  resource: 'Node',
  kind: nodeKind,
  title: 'nodes',
  example: 'n1',
  list: {
    examples: [
      'node list',
      'node list -o wide',
      "node list -l 'topology.kubernetes.io/rack=a,!spare'",
    ],
  },
  show: {
    summary: "show a node's status, conditions, capacity, pools and hardware summary",
    describe: describeNode,
  },
  async label(client, name, { dryRun, removeLabels, setLabels }) {
    const response = await client.call(NodeServiceService.updateNode, {
      name,
      dryRun,
      setLabels: { ...setLabels },
      removeLabels: [...removeLabels],
      setTaints: [],
      removeTaints: [],
      profile: undefined,
      schedulable: undefined,
    })

    const json = UpdateNodeResponse.toJSON(response)
    if (dryRun) return outcomeView(`node/${name}`, 'would be labelled', json)
    return rowView(nodeKind, response.node, json)
  },
  remove: {
    alias: 'remove',
    summary: 'remove a permanently offline node from the cluster',
    description:
      'Fails while the node is online. A node that has pools requires --lost, which also ' +
      'removes its pools and replicas from the cluster state. Those replicas are rebuilt ' +
      'elsewhere from the remaining ones. While the node may still run a VM or write to a ' +
      'volume, the command fails: wait for the failover, or use node confirm-off.',
    flags: lostResourceFlags('node'),
    examples: ['node delete n7', 'node delete n7 --lost --dry-run', 'node delete n7 --lost'],
    check: (values) =>
      void checkLostResourceFlags(values as { lost: boolean; acceptDataLoss: boolean }),
    view: withLosses,
  },
  manifest: {
    madeBy: 'node add',
    changes: {
      profile: (name, profile = '') => ({
        method: NodeServiceService.updateNode,
        request: { name, profile },
      }),
      witness: (name, witness = false) => ({
        method: NodeServiceService.updateNode,
        request: { name, witness },
      }),
      taints: (name, setTaints = [], before = []) => ({
        method: NodeServiceService.updateNode,
        request: { name, setTaints, removeTaints: (before as Taint[]).map(({ key }) => key) },
      }),
    },
    verbs: { schedulable: 'node cordon' },
  },
}

function withLosses(view: View, { degradedVolumes, lostVolumes }: DeleteNodeResponse): View {
  return {
    ...view,
    human(style) {
      const to = describe(style.paint)
      to.fields([
        ['Lost volumes', lostVolumes.join(', '), 'bad'],
        ['Lose one replica', degradedVolumes.join(', '), 'warning'],
      ])

      return view.human(style) + to.text()
    },
  }
}
