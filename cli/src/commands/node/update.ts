/** `keelson node update`: keep workloads off a witness, or make it a regular node again. */
import { NodeServiceService, UpdateNodeRequest, UpdateNodeResponse } from '@keelson/shared/api'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, choice, defineVerb, mutationFlags, required } from '../../verb/index.ts'
import { nodeKind } from './kind.ts'

/** `node update`. */
export const update = defineVerb({
  name: 'update',
  summary: 'make a node a witness, which runs no workloads, or a regular node',
  description:
    'A witness is the third etcd member beside two servers. It gets no VMs, pools or NAT ' +
    'gateways, and does not count as failover capacity.',
  args: { name: argument('name of the node', 'node') },
  flags: { role: required(choice(['regular', 'witness'], 'role of the node')), ...mutationFlags },
  examples: ['node update n3 --role witness', 'node update n3 --role regular'],
  async run({ args: { name }, flags: { dryRun, role }, session }) {
    const request = UpdateNodeRequest.fromPartial({ name, dryRun, witness: role === 'witness' })
    const response = await (await session.client()).call(NodeServiceService.updateNode, request)
    const json = UpdateNodeResponse.toJSON(response)
    if (dryRun) return session.print(outcomeView(`node/${name}`, 'would be changed', json))

    await session.print(rowView(nodeKind, response.node, json))
  },
})
