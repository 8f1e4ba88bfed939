/** Reads what the `platform` commands need from the coordinator and from each node. */
import {
  AppServiceService,
  NetworkServiceService,
  NodeServiceService,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { listEvery } from '../../client/index.ts'
import {
  type PlatformContext,
  type PlatformServer,
  type Report,
  surveyPlatform,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import type { Logins } from '../cluster/lifecycle/index.ts'
import { programVersion } from '../version/index.ts'

/** Logs in to all nodes, and locks and surveys them. The others are failures in the report. */
export async function openNodes(
  session: Session,
  logins: Logins,
  report: Report,
): Promise<PlatformServer[]> {
  const client = await session.client()
  const nodes = await listEvery(client, NodeServiceService.listNodes, {}, (page) => page.nodes)
  const servers: PlatformServer[] = []

  for (const node of nodes) {
    const { name } = node.meta!
    if (node.status?.simulated) continue

    try {
      const host = await logins.connectNode(node)
      await logins.lock(host, name)
      servers.push(await surveyPlatform(node, host))
    } catch (error) {
      session.terminal.signal.throwIfAborted()
      report.fail(name, [errorChain(error), ...KeelsonError.from(error).details].join('; '))
    }
  }

  session.progress.clear()
  return servers
}

/** Whether a Kubernetes layer answers the coordinator. */
export async function hasLayer(session: Session): Promise<boolean> {
  try {
    await (await session.client()).call(AppServiceService.listAppKinds, {})
    return true
  } catch (error) {
    if (isCode(error, 'FAILED_PRECONDITION')) return false
    throw error
  }
}

/** The facts for the preflight checks. */
export async function readContext(session: Session): Promise<PlatformContext> {
  const client = await session.client()
  const networks = await listEvery(
    client,
    NetworkServiceService.listNetworks,
    {},
    (page) => page.networks,
  )

  // Tenants choose their own subnets, which the nodes do not route.
  const subnets = networks
    .filter(({ meta }) => !meta?.tenant)
    .flatMap(({ meta, spec }) =>
      spec!.subnets.map(({ cidr, excludedRanges }) => ({
        network: meta!.name,
        cidr,
        excludedRanges,
      })),
    )
    .filter(({ cidr }) => !cidr.includes(':'))

  const vms = await listEvery(
    client,
    VirtualMachineServiceService.listVirtualMachines,
    {},
    (page) => page.virtualMachines,
  )

  const vmMemoryBytes = new Map<string, number>()
  for (const { status } of vms) {
    if (!status?.reserved) continue

    const bytes = Number(status.reserved.memoryBytes + status.reserved.hugepageBytes)
    vmMemoryBytes.set(status.node, (vmMemoryBytes.get(status.node) ?? 0) + bytes)
  }

  return { cliVersion: programVersion(), hasLayer: await hasLayer(session), subnets, vmMemoryBytes }
}
