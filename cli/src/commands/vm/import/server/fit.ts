/** Asks the scheduler whether all VMs of a dry run fit together. */
import {
  ImportVirtualMachineRequest,
  type PlanImportsResponse,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { plural, qualifiedName } from '@keelson/shared/model'
import type { ImportContext } from './plan.ts'
import type { ImportReport } from './report.ts'

/** The scheduler places the estate several times to count the nodes that it lacks. */
const PLAN_TIMEOUT_MS = 600_000

/**
 * Adds each VM's node or problem to its report. VMs with other problems count too, because those
 * will be solved. Undefined for a tenant, who may not see the cluster's capacity.
 */
export async function planEstate(
  { flags, session, tenant }: ImportContext,
  reports: readonly ImportReport[],
): Promise<PlanImportsResponse | undefined> {
  const planned = reports.filter(({ spec, virtualMachine }) => spec ?? virtualMachine)
  const imports = planned.map(({ labels = {}, name, spec }) =>
    ImportVirtualMachineRequest.fromPartial({
      name: qualifiedName(tenant, name),
      tenant,
      labels,
      spec: spec && { ...spec, cloudInit: undefined, description: undefined },
    }),
  )

  session.progress.show(`placing ${plural(imports.length, 'VM')}`)

  const client = await session.client()
  const request = { imports, startEach: flags.start }
  const plan = await client
    .call(VirtualMachineServiceService.planImports, request, PLAN_TIMEOUT_MS)
    .catch((error) => (isCode(error, 'PERMISSION_DENIED') ? undefined : Promise.reject(error)))
  if (!plan) session.progress.warn('only an administrator can check that the VMs fit together')

  for (const [index, { node, problem }] of plan?.imports.entries() ?? []) {
    const report = planned[index]!
    report.node = node
    if (problem === '' || report.error) continue

    report.result = 'not imported'
    report.error = new KeelsonError('RESOURCE_EXHAUSTED', `beside the other VMs: ${problem}`)
  }

  return plan
}
