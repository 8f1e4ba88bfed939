/** `keelson node taint`: add or remove node taints (key=value:Effect, key-). */
import { NodeServiceService, UpdateNodeResponse } from '@keelson/shared/api'
import { checkLabelKey, parseTaint } from '@keelson/shared/model'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, restArguments } from '../../verb/index.ts'
import { nodeKind } from './kind.ts'

/** `node taint`. */
export const taint = defineVerb({
  name: 'taint',
  summary: 'add or remove node taints (key=value:Effect, key-)',
  description:
    'NoSchedule and NoExecute block new VMs and replicas that do not tolerate the taint. ' +
    'PreferNoSchedule avoids the node if another has capacity. Existing VMs and replicas are ' +
    'not evicted.',
  args: {
    name: argument('name of the node', 'node'),
    changes: restArguments('key=value:Effect adds a taint; key- removes all taints with that key'),
  },
  flags: mutationFlags,
  examples: [
    'node taint n1 gpu=yes:NoSchedule',
    'node taint n1 maintenance:NoExecute gpu-',
    'node taint n1 gpu- --dry-run',
  ],
  async run({ args: { name, changes }, flags: { dryRun }, session }) {
    const isRemoval = (change: string) => change.endsWith('-') && !change.includes(':')
    const removeTaints = changes
      .filter(isRemoval)
      .map((change) => checkLabelKey(change.slice(0, -1)))

    const setTaints = changes.filter((change) => !isRemoval(change)).map(parseTaint)
    const client = await session.client()
    const response = await client.call(NodeServiceService.updateNode, {
      name,
      setTaints,
      removeTaints,
      dryRun,
      setLabels: {},
      removeLabels: [],
      profile: undefined,
      schedulable: undefined,
    })

    const json = UpdateNodeResponse.toJSON(response)
    if (dryRun) return session.print(outcomeView(`node/${name}`, 'would be tainted', json))

    await session.print(rowView(nodeKind, response.node, json))
  },
})
