/** `keelson tenant confirm`: keep a tenant that was created implicitly. */
import {
  TenantServiceService,
  UpdateTenantRequest,
  UpdateTenantResponse,
} from '@keelson/shared/api'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, type Verb } from '../../verb/index.ts'

/** `tenant confirm`. */
export const confirm: Verb = defineVerb({
  name: 'confirm',
  summary: 'keep a tenant that was created implicitly',
  description:
    'Releases before 0.6.0 created the tenant that a resource named, and its ancestors. This ends ' +
    "the finding about such a tenant. Its tokens reach its descendants' resources, as before.",
  args: { name: argument('name of the tenant', 'tenant') },
  flags: mutationFlags,
  examples: ['tenant confirm shop'],
  async run({ args: { name }, flags: { dryRun }, session }) {
    const client = await session.client()
    const request = UpdateTenantRequest.fromPartial({ name, confirm: true, dryRun })
    const response = await client.call(TenantServiceService.updateTenant, request)

    const outcome = dryRun ? 'would be confirmed' : 'confirmed'
    await session.print(
      outcomeView(`tenant/${name}`, outcome, UpdateTenantResponse.toJSON(response)),
    )
  },
})
