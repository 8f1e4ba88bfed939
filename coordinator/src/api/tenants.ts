/** The gRPC handlers of TenantService. */
import type { TenantServiceService } from '@keelson/shared/api'
import { int64, required, tenantResourcesCodec, tenantSpecCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  admitNamed,
  admitOwner,
  admitTenantSpec,
  checkTenantName,
  tenants,
} from '../kinds/index.ts'
import { authorizeMutation } from './mutation.ts'
import { presentCommitted, resourceHandlers } from './resource.ts'
import { tenantUsageHandlers } from './tenant-usage.ts'
import type { CurrentTerm } from './term.ts'

/** TenantService. */
export function tenantHandlers(current: CurrentTerm): ServiceHandlers<typeof TenantServiceService> {
  const specOf = required(tenantSpecCodec)
  return {
    ...resourceHandlers(current, tenants),

    async createTenant(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const name = checkTenantName(request.name)
      const { kubernetes } = request
      const committed = await submit('CreateTenant', {
        ...admitNamed(request),
        spec: admitTenantSpec(name, specOf.read(request.spec, 'spec')),
        ...admitOwner({ kubernetes }),
      })
      return { tenant: presentCommitted(term, tenants, name, committed) }
    },

    async updateTenant(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { dryRun, kubernetes, name, removeLabels, setLabels, spec } = request
      const expectedResourceVersion = int64.read(
        request.expectedResourceVersion,
        'expected_resource_version',
      )
      if (spec && expectedResourceVersion === 0)
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'expected_resource_version: is required when replacing the whole spec',
        )
      const committed = await submit('UpdateTenant', {
        name,
        setLabels,
        removeLabels,
        dryRun,
        expectedResourceVersion,
        ...(spec && { spec: admitTenantSpec(name, specOf.read(spec, 'spec')) }),
        ...admitOwner({ kubernetes }),
      })
      return { tenant: presentCommitted(term, tenants, name, committed) }
    },

    async deleteTenant({ dryRun, force, name }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const before = presentCommitted(term, tenants, name, { record: () => undefined })
      await submit('DeleteTenant', { name, dryRun, force })
      return { tenant: before }
    },

    async grantQuota({ enforced, tenant, used }, context) {
      const resources = required(tenantResourcesCodec)
      const { outcome } = await authorizeMutation(current, context).submit('GrantQuota', {
        tenant,
        enforced: resources.read(enforced, 'enforced'),
        used: resources.read(used, 'used'),
      })
      return { limits: tenantResourcesCodec.write(outcome.limits!) }
    },

    ...tenantUsageHandlers(current),
  }
}
