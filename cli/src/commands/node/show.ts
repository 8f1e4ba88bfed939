/** Formats the output of `keelson node show`: details, pools and a hardware summary. */
import {
  type Node,
  NodeServiceService,
  type StoragePool,
  StoragePoolServiceService,
} from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { type Client, listEvery } from '../../client/index.ts'
import type { Description } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'
import { poolKind, poolProblems } from '../pool/index.ts'
import { hardwareSummary } from './hardware/index.ts'
import { nodeKind } from './kind.ts'

/** A node's full description, with its pools and a one-line hardware summary. */
export async function describeNode(session: Session, node: Node) {
  const client = await session.client()
  const name = nodeKind.id(node)
  const pools = await poolsOf(name, client)
  const { hardware, readings } = (await hardwareOf(name, client)) ?? {}
  const summary = hardwareSummary(hardware)
  const foreign = readings?.machines?.foreignMachines

  return (to: Description, nowMs: number): void => {
    nodeKind.describe(node, to, nowMs)
    to.section('Pools:', (inner) => {
      inner.table(poolKind.columns(nowMs), pools)
      for (const problem of pools.flatMap(poolProblems)) inner.line(problem, 'warning')
    })
    to.section('Hardware:', (inner) => inner.line(summary))

    if (foreign !== undefined) {
      to.section('Unmanaged VMs (not counted against capacity):', (inner) =>
        inner.line(foreign, 'warning'),
      )
    }
  }
}

function poolsOf(node: string, client: Client): Promise<readonly StoragePool[]> {
  const { listStoragePools } = StoragePoolServiceService
  return listEvery(client, listStoragePools, { node }, (page) => page.storagePools)
}

/** A node is shown even if it has not reported its hardware. */
function hardwareOf(node: string, client: Client) {
  const request = { node, sections: ['system', 'cpu', 'memory', 'disks', 'nics'] }
  return ifFound(client.call(NodeServiceService.getNodeHardware, request))
}
