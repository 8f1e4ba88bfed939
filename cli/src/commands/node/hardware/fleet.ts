/** Fetches the hardware reports of all nodes that match a selector. */
import { type Node, NodeServiceService } from '@keelson/shared/api'
import { hardwareInventoryCodec } from '@keelson/shared/codec'
import { ifFound } from '@keelson/shared/errors'
import type { HardwareSection } from '@keelson/shared/model'
import { type Client, listEvery } from '../../../client/index.ts'

/** Reports asked for at once. */
const AT_ONCE = 16

/** A node with its reported inventory. */
export interface ReportedNode {
  readonly node: Node
  readonly sections: readonly HardwareSection[]
}

/** All nodes with matching labels that have reported their hardware, sorted by name. */
export async function fetchHardwareReports(
  client: Client,
  labelSelector: string,
): Promise<readonly ReportedNode[]> {
  const items = await listEvery(
    client,
    NodeServiceService.listNodes,
    { labelSelector },
    (page) => page.nodes,
  )

  const nodes: ReportedNode[] = []
  for (let start = 0; start < items.length; start += AT_ONCE) {
    const answers = await Promise.all(
      items.slice(start, start + AT_ONCE).map(async (node) => {
        const request = { node: node.meta?.name ?? '', sections: [] }
        const answer = await ifFound(client.call(NodeServiceService.getNodeHardware, request))
        if (!answer?.hardware) return []

        const { sections } = hardwareInventoryCodec.read(answer.hardware, 'hardware')
        return [{ node, sections }]
      }),
    )

    nodes.push(...answers.flat())
  }

  return nodes
}
