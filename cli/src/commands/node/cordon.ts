/** `keelson node cordon` and `uncordon`: stop or allow new placements on a node. */
import { NodeServiceService, UpdateNodeResponse } from '@keelson/shared/api'
import type { Client } from '../../client/index.ts'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, type Verb } from '../../verb/index.ts'
import { nodeKind } from './kind.ts'

/** `node cordon`. */
export const cordon = scheduling({
  name: 'cordon',
  summary: 'mark a node unschedulable; existing VMs and replicas stay',
  schedulable: false,
})

/** `node uncordon`. */
export const uncordon = scheduling({
  name: 'uncordon',
  summary: 'mark a node schedulable again',
  schedulable: true,
})

/** Cordons or uncordons a node. */
export function setSchedulable(
  client: Client,
  name: string,
  schedulable: boolean,
  dryRun: boolean,
): Promise<UpdateNodeResponse> {
  return client.call(NodeServiceService.updateNode, {
    name,
    schedulable,
    dryRun,
    profile: undefined,
    setLabels: {},
    removeLabels: [],
    setTaints: [],
    removeTaints: [],
  })
}

function scheduling(verb: {
  readonly name: string
  readonly summary: string
  readonly schedulable: boolean
}): Verb {
  const { schedulable } = verb
  return defineVerb({
    name: verb.name,
    summary: verb.summary,
    args: { name: argument('name of the node', 'node') },
    flags: mutationFlags,
    examples: [`node ${verb.name} n1`, `node ${verb.name} n1 --dry-run`],
    async run({ args: { name }, flags: { dryRun }, session }) {
      const response = await setSchedulable(await session.client(), name, schedulable, dryRun)
      const json = UpdateNodeResponse.toJSON(response)
      if (dryRun) return session.print(outcomeView(`node/${name}`, `would be ${verb.name}ed`, json))

      await session.print(rowView(nodeKind, response.node, json))
    },
  })
}
