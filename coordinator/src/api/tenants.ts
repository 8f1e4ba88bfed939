/** The gRPC handlers of TenantService. */
import type {
  DeleteTenantRequest,
  DeleteTenantResponse,
  TenantServiceService,
} from '@keelson/shared/api'
import {
  int64,
  required,
  tenantDeletionPlanCodec,
  tenantResourcesCodec,
  tenantSpecCodec,
} from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import { ROOT_TENANT } from '@keelson/shared/model'
import {
  admitNamed,
  admitOwner,
  admitTenantSpec,
  checkParentIsNamed,
  checkTenantName,
  planTenantDeletion,
  refuseField,
  tenants,
  vmsOfOtherEngines,
} from '../kinds/index.ts'
import { withDecodedOwner } from './kubernetes-owner.ts'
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
      const spec = specOf.read(request.spec, 'spec')
      const { identity } = context
      checkParentIsNamed(name, spec, (identity.kind === 'user' && identity.tenant) || ROOT_TENANT)

      const committed = await submit('CreateTenant', {
        ...admitNamed(request),
        spec: admitTenantSpec(name, spec),
        ...admitOwner(withDecodedOwner({ kubernetes })),
      })

      return { tenant: presentCommitted(term, tenants, name, committed) }
    },

    async updateTenant(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { confirm = false, dryRun, kubernetes, name, removeLabels, setLabels, spec } = request
      const expectedResourceVersion = int64.read(
        request.expectedResourceVersion,
        'expected_resource_version',
      )
      if (spec && expectedResourceVersion === 0) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'expected_resource_version: is required when replacing the whole spec',
        )
      }

      const committed = await submit('UpdateTenant', {
        name,
        setLabels,
        removeLabels,
        confirm,
        dryRun,
        expectedResourceVersion,
        ...(spec && { spec: admitTenantSpec(name, specOf.read(spec, 'spec')) }),
        ...admitOwner(withDecodedOwner({ kubernetes })),
      })

      return { tenant: presentCommitted(term, tenants, name, committed) }
    },

    async suspendTenant({ dryRun, name, reason, stopVms }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('SuspendTenant', { name, reason, stopVms, dryRun })
      return {
        tenant: presentCommitted(term, tenants, name, committed),
        unaffectedVms: stopVms ? vmsOfOtherEngines(term.pipeline.state, name) : [],
      }
    },

    async resumeTenant({ dryRun, name }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('ResumeTenant', { name, dryRun })
      return { tenant: presentCommitted(term, tenants, name, committed) }
    },

    async deleteTenant(request, context) {
      if (request.cascade) return deleteTenantTree(current, request, context)

      const { submit, term } = authorizeMutation(current, context)
      const { deleteBackups, dryRun, force, name } = request
      if (deleteBackups) refuseField('delete_backups', 'needs cascade')

      const before = presentCommitted(term, tenants, name, { record: () => undefined })
      await submit('DeleteTenant', { name, dryRun, force })
      return { tenant: before, operation: '' }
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

async function deleteTenantTree(
  current: CurrentTerm,
  { deleteBackups = false, dryRun, force, name }: DeleteTenantRequest,
  context: CallContext,
): Promise<DeleteTenantResponse> {
  const { submit, term } = authorizeMutation(current, context)
  const { identity } = context
  // Other callers may delete an empty tenant, but not everything that a tenant can own.
  if (identity.kind !== 'user' || identity.role !== 'admin' || identity.tenant !== undefined) {
    throw new KeelsonError('PERMISSION_DENIED', 'cascade: needs a cluster administrator')
  }

  const plan = planTenantDeletion(term.pipeline.state, name, deleteBackups)
  const committed = await submit('DeleteTenantTree', { name, deleteBackups, force, dryRun })
  return {
    tenant: presentCommitted(term, tenants, name, committed),
    operation: dryRun ? '' : committed.outcome.operation!,
    deletionPlan: tenantDeletionPlanCodec.write(plan),
  }
}
