/** Registers all gRPC services on the coordinator's server. */

import {
  AppServiceService,
  AuditServiceService,
  ClusterServiceService,
  ConsoleServiceService,
  CoordinatorServiceService,
  DiskServiceService,
  EnrollmentServiceService,
  EventServiceService,
  FencerServiceService,
  LayerServiceService,
  OidcServiceService,
  PlacementServiceService,
  ReplicationServiceService,
  ResourceServiceService,
  SettingServiceService,
} from '@keelson/shared/api'
import { contractOf } from '@keelson/shared/contract'
import type { Server } from '@keelson/shared/grpc'
import type { UserIdentity } from '@keelson/shared/pki'
import { KINDS, type ProfileLibrary } from '../kinds/index.ts'
import type { RunPlacementQuery } from '../placement-worker/index.ts'
import {
  AGENT_SERVICE,
  type AgentApiOptions,
  agentHandlers,
  enrollmentHandlers,
  forwardedHandlers,
} from './agents/index.ts'
import { appHandlers, layerHandlers } from './apps/index.ts'
import { withArchivedChanges } from './archived-changes.ts'
import { auditHandlers } from './audit/index.ts'
import { rpcMethodName } from './authorization.ts'
import { withPreconditions } from './changes/index.ts'
import { checkChangesHandler, type Services } from './check-changes.ts'
import { checkSpecHandler } from './check-spec.ts'
import {
  type ClusterApiOptions,
  clusterHandlers,
  eventHandlers,
  notificationTargetHandlers,
  oidcSettingsHandlers,
  oidcSignInHandlers,
  operationHandlers,
  settingHandlers,
  stateFileHandlers,
} from './cluster/index.ts'
import { withReportedConsequences } from './consequences.ts'
import { withDurableNotFound } from './durable-not-found.ts'
import { type Health, serveHealth } from './health.ts'
import { labelHandlers } from './labels.ts'
import { withScopedNames } from './names/index.ts'
import { networkHandlers } from './networks.ts'
import {
  coordinatorHandlers,
  diskHandlers,
  fencerHandlers,
  hardwareProfileHandlers,
  type MetricsApiOptions,
  metricsHandlers,
  nodeHandlers,
} from './nodes/index.ts'
import { placementHandlers } from './placement/index.ts'
import { withQuotaReclaim } from './quota-reclaim.ts'
import { serveReflection } from './reflection.ts'
import { resourceHandlers } from './resource.ts'
import { isOfferedInConsole } from './roles.ts'
import {
  backupHandlers,
  backupTargetHandlers,
  exportFileHandlers,
  exportHandlers,
  type ImageApiOptions,
  imageFileHandlers,
  imageHandlers,
  poolHandlers,
  replicationHandlers,
  scheduleHandlers,
  snapshotHandlers,
  uploadCopyHandlers,
  volumeHandlers,
} from './storage/index.ts'
import { isForTenants, withTenantGuards, withTenantView } from './tenancy/index.ts'
import { tenantHandlers } from './tenants.ts'
import {
  consoleHandlers,
  importWriteHandlers,
  virtualMachineHandlers,
  vmImportHandlers,
  vmSnapshotHandlers,
} from './vms/index.ts'

/** Methods of other packages are for agents and for tools. */
const FOR_USERS = '/keelson.v1.'

/** What the services need. */
export interface ApiOptions
  extends Omit<ClusterApiOptions, 'methodsOf'>,
    AgentApiOptions,
    ImageApiOptions,
    MetricsApiOptions {
  /** Hardware profiles to choose from. */
  readonly library: ProfileLibrary
  /** Answers what takes long. */
  readonly ask: RunPlacementQuery
}

/** Services of kinds that have more methods than all resources have, by the kind's message. */
function ownHandlers(options: ApiOptions, { getReadings }: ReturnType<typeof metricsHandlers>) {
  const { current, library } = options
  return {
    Backup: backupHandlers(current),
    BackupTarget: backupTargetHandlers(current),
    HardwareProfile: hardwareProfileHandlers(current, library),
    Image: imageHandlers(options),
    Network: networkHandlers(current),
    Node: { ...nodeHandlers(current, library), getReadings },
    NotificationTarget: notificationTargetHandlers(current),
    Operation: operationHandlers(current),
    Schedule: scheduleHandlers(current, options.clock),
    Snapshot: snapshotHandlers(current),
    StoragePool: poolHandlers(current),
    Tenant: tenantHandlers(current),
    VirtualMachine: { ...virtualMachineHandlers(current), ...vmImportHandlers(options) },
    VmSnapshot: vmSnapshotHandlers(current),
    Volume: { ...volumeHandlers(current), ...exportHandlers(current) },
  }
}

function resourceServices(
  options: ApiOptions,
  metrics: ReturnType<typeof metricsHandlers>,
): Services {
  const own: Readonly<Record<string, object>> = ownHandlers(options, metrics)
  return KINDS.flatMap(({ resource }) => resource ?? []).map((resource) => [
    contractOf(resource.message).service,
    own[resource.message] ?? resourceHandlers(options.current, resource),
  ])
}

/** The services that change resources, over the scratch term of a dry run. */
function dryRunServices(whole: ApiOptions, metrics: ReturnType<typeof metricsHandlers>): Services {
  const current = withTenantView(whole.current)
  const services: Services = [
    ...resourceServices({ ...whole, current }, metrics),
    [ResourceServiceService, labelHandlers(current)],
    [SettingServiceService, settingHandlers(current)],
  ]

  return services.map(([service, handlers]) => {
    const guarded = withTenantGuards(service, handlers, whole.current, (inner) =>
      withPreconditions(service, inner, current),
    )

    return [service, withScopedNames(service, guarded, whole.current)]
  })
}

/** Adds every service to the server, and health and reflection. */
export function serveApi(server: Server, whole: ApiOptions): Health {
  const current = withTenantView(whole.current)
  const options = { ...whole, current }
  const held: Pick<Server, 'serve'> = {
    serve: (service, handlers) =>
      server.serve(service, withTenantGuards(service, handlers, whole.current)),
  }

  const names = new Set<string>()

  const serve: Server['serve'] = (service, handlers) => {
    for (const { path } of Object.values(service)) {
      if (path.startsWith(FOR_USERS)) names.add(rpcMethodName(path))
    }

    const guarded = withTenantGuards(service, handlers, whole.current, (inner) =>
      withQuotaReclaim(
        withPreconditions(service, withReportedConsequences(service, inner), current),
        current,
        options.clock,
      ),
    )

    const named = withScopedNames(service, guarded, whole.current)
    server.serve(service, withArchivedChanges(withDurableNotFound(named, current), whole.current))
  }

  const methodsOf = (user: UserIdentity) => [...names].filter((name) => mayUse(user, name))
  const metrics = metricsHandlers(options)
  for (const [service, handlers] of resourceServices(options, metrics)) serve(service, handlers)
  serve(OidcServiceService, { ...oidcSettingsHandlers(options), ...oidcSignInHandlers(options) })
  serve(ConsoleServiceService, consoleHandlers(current, options.clock))
  serve(AppServiceService, appHandlers(current, options.clock))
  serve(DiskServiceService, diskHandlers(current, options.clock))
  serve(PlacementServiceService, placementHandlers(current, options.ask))
  serve(ReplicationServiceService, replicationHandlers(current))
  serve(SettingServiceService, settingHandlers(current))

  const { getResourceReadings } = metrics
  serve(ResourceServiceService, {
    ...labelHandlers(current),
    getResourceReadings,
    checkSpec: checkSpecHandler(current),
    checkChanges: checkChangesHandler(whole.current, (scratch) =>
      dryRunServices({ ...whole, current: scratch }, metrics),
    ),
  })
  serve(CoordinatorServiceService, {
    ...coordinatorHandlers(options),
    ...uploadCopyHandlers(options),
    ...forwardedHandlers(options, server),
  })
  serve(AuditServiceService, auditHandlers(current))
  serve(EventServiceService, eventHandlers(current))
  serve(ClusterServiceService, clusterHandlers({ ...options, methodsOf }))
  serve(EnrollmentServiceService, enrollmentHandlers(options))
  serve(AGENT_SERVICE, {
    ...agentHandlers(options, server),
    ...imageFileHandlers(options),
    ...exportFileHandlers(options),
    ...importWriteHandlers(options),
    ...stateFileHandlers(current),
  })
  serve(LayerServiceService, layerHandlers(current))
  serve(FencerServiceService, fencerHandlers(current))
  serveReflection(held)
  return serveHealth(held)
}

function mayUse({ role, tenant }: UserIdentity, method: string): boolean {
  return isOfferedInConsole(role, method) && (tenant === undefined || isForTenants(method))
}
