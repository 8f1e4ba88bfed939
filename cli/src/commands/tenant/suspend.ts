/** `keelson tenant suspend` and `resume`. */
import {
  ResumeTenantResponse,
  SuspendTenantResponse,
  TenantServiceService,
} from '@keelson/shared/api'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, text, toggle, type Verb } from '../../verb/index.ts'

const args = { name: argument('name of the tenant', 'tenant') }

/** `tenant suspend`. */
export const suspend: Verb = defineVerb({
  name: 'suspend',
  summary: 'limit a tenant and its descendants to read access',
  description:
    'Refuses their changes, closes their consoles and pauses their own schedules. Data and ' +
    'addresses are kept. Repeating the command replaces both the reason and --stop-vms.',
  args,
  flags: {
    reason: text('text', "shown to the tenant's users"),
    stopVms: toggle('also shut down their VMs until the tenant is resumed'),
    ...mutationFlags,
  },
  examples: ['tenant suspend shop --reason unpaid', 'tenant suspend shop --stop-vms'],
  async run({ args: { name }, flags: { dryRun, reason = '', stopVms }, session }) {
    const client = await session.client()
    const request = { name, reason, stopVms, dryRun }
    const response = await client.call(TenantServiceService.suspendTenant, request)
    for (const vm of response.unaffectedVms) {
      session.progress.warn(
        `vm/${vm} keeps running, because its engine is neither libvirt nor KubeVirt`,
      )
    }

    const vms = response.tenant?.status?.suspension?.stopVms ? 'shut down' : 'may run'
    const outcome = `${dryRun ? 'would be ' : ''}suspended; its VMs ${vms}`
    await session.print(
      outcomeView(`tenant/${name}`, outcome, SuspendTenantResponse.toJSON(response)),
    )
  },
})

/** `tenant resume`. */
export const resume: Verb = defineVerb({
  name: 'resume',
  summary: "end a tenant's suspension",
  description: 'VMs that the suspension stopped start again.',
  args,
  flags: mutationFlags,
  examples: ['tenant resume shop'],
  async run({ args: { name }, flags: { dryRun }, session }) {
    const client = await session.client()
    const response = await client.call(TenantServiceService.resumeTenant, { name, dryRun })
    const ancestor = response.tenant?.status?.suspension?.tenant
    if (ancestor) session.progress.warn(`the suspension of tenant/${ancestor} still applies`)

    const outcome = dryRun ? 'would be resumed' : 'resumed'
    await session.print(
      outcomeView(`tenant/${name}`, outcome, ResumeTenantResponse.toJSON(response)),
    )
  },
})
