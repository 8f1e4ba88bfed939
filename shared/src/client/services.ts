/** Builds a typed client for each gRPC service of the coordinator, with one function per method. */
import * as api from '../api/index.ts'
import { assert, type KeelsonError } from '../errors/index.ts'
import {
  type Channel,
  callStream,
  callUnary,
  IDEMPOTENCY_KEY_HEADER,
  type ServiceMethods,
  type StreamMethod,
  type UnaryMethod,
} from '../grpc/index.ts'
import { systemClock } from '../runtime/index.ts'
import { followWatch } from './watch.ts'

/** What a single call may be given besides its request. */
export interface CallSettings {
  /** Ends the call. */
  readonly signal?: AbortSignal
  /** A change that is repeated with the same key, such as a UUID, is applied only once. */
  readonly idempotencyKey?: string
}

/** One RPC as a function: a promise of its response, or for a stream an iterable of them. */
type Call<Method> = Method extends {
  readonly responseStream: infer Streams
  readonly requestSerialize: (value: infer Request) => unknown
  readonly responseDeserialize: (bytes: never) => infer Response
}
  ? (
      request?: api.DeepPartial<Request>,
      settings?: CallSettings,
    ) => Streams extends true ? AsyncIterable<Response> : Promise<Response>
  : never

/** The methods of a service. */
export type Service<Methods> = { readonly [Name in keyof Methods]: Call<Methods[Name]> }

/** Every service of the API by what it is about. */
export interface Services {
  readonly apps: Service<typeof api.AppServiceService>
  readonly audit: Service<typeof api.AuditServiceService>
  readonly backups: Service<typeof api.BackupServiceService>
  readonly backupTargets: Service<typeof api.BackupTargetServiceService>
  readonly bridges: Service<typeof api.BridgeServiceService>
  readonly cluster: Service<typeof api.ClusterServiceService>
  readonly consoles: Service<typeof api.ConsoleServiceService>
  readonly disks: Service<typeof api.DiskServiceService>
  readonly events: Service<typeof api.EventServiceService>
  readonly floatingIps: Service<typeof api.FloatingIpServiceService>
  readonly hardwareProfiles: Service<typeof api.HardwareProfileServiceService>
  readonly images: Service<typeof api.ImageServiceService>
  readonly loadBalancers: Service<typeof api.LoadBalancerServiceService>
  readonly networks: Service<typeof api.NetworkServiceService>
  readonly nodes: Service<typeof api.NodeServiceService>
  readonly oidc: Service<typeof api.OidcServiceService>
  readonly notificationTargets: Service<typeof api.NotificationTargetServiceService>
  readonly operations: Service<typeof api.OperationServiceService>
  readonly placement: Service<typeof api.PlacementServiceService>
  readonly replication: Service<typeof api.ReplicationServiceService>
  readonly resources: Service<typeof api.ResourceServiceService>
  readonly routers: Service<typeof api.RouterServiceService>
  readonly schedules: Service<typeof api.ScheduleServiceService>
  readonly securityGroups: Service<typeof api.SecurityGroupServiceService>
  readonly settings: Service<typeof api.SettingServiceService>
  readonly snapshots: Service<typeof api.SnapshotServiceService>
  readonly sshKeys: Service<typeof api.SshKeyServiceService>
  readonly storageClasses: Service<typeof api.StorageClassServiceService>
  readonly storagePools: Service<typeof api.StoragePoolServiceService>
  readonly tenants: Service<typeof api.TenantServiceService>
  readonly virtualMachines: Service<typeof api.VirtualMachineServiceService>
  readonly vmSnapshots: Service<typeof api.VmSnapshotServiceService>
  readonly volumes: Service<typeof api.VolumeServiceService>
}

const SERVICES: Readonly<Record<keyof Services, ServiceMethods>> = {
  apps: api.AppServiceService,
  audit: api.AuditServiceService,
  backups: api.BackupServiceService,
  backupTargets: api.BackupTargetServiceService,
  bridges: api.BridgeServiceService,
  cluster: api.ClusterServiceService,
  consoles: api.ConsoleServiceService,
  disks: api.DiskServiceService,
  events: api.EventServiceService,
  floatingIps: api.FloatingIpServiceService,
  hardwareProfiles: api.HardwareProfileServiceService,
  images: api.ImageServiceService,
  loadBalancers: api.LoadBalancerServiceService,
  networks: api.NetworkServiceService,
  nodes: api.NodeServiceService,
  oidc: api.OidcServiceService,
  notificationTargets: api.NotificationTargetServiceService,
  operations: api.OperationServiceService,
  placement: api.PlacementServiceService,
  replication: api.ReplicationServiceService,
  resources: api.ResourceServiceService,
  routers: api.RouterServiceService,
  schedules: api.ScheduleServiceService,
  securityGroups: api.SecurityGroupServiceService,
  settings: api.SettingServiceService,
  snapshots: api.SnapshotServiceService,
  sshKeys: api.SshKeyServiceService,
  storageClasses: api.StorageClassServiceService,
  storagePools: api.StoragePoolServiceService,
  tenants: api.TenantServiceService,
  virtualMachines: api.VirtualMachineServiceService,
  vmSnapshots: api.VmSnapshotServiceService,
  volumes: api.VolumeServiceService,
}

/** What all calls over one channel have in common. */
export interface Calling {
  readonly channel: Channel
  /** For each call but streams. */
  readonly timeoutMs: number
  /** Called when a watch has lost its coordinator and looks for another. */
  onInterruption(error: KeelsonError): void
}

/** All services over one channel. */
export function servicesOf(calling: Calling): Services {
  const services = Object.entries(SERVICES).map(([name, methods]) => {
    const calls = Object.entries(methods).map(([method, definition]) => [
      method,
      callOf(calling, method, definition),
    ])

    return [name, Object.fromEntries(calls)]
  })

  return Object.fromEntries(services) as unknown as Services
}

function callOf(calling: Calling, name: string, method: ServiceMethods[string]) {
  const { channel, timeoutMs } = calling
  const { fromPartial } = requestOf(name)
  if (!method.responseStream) {
    return async (given: object = {}, { idempotencyKey, signal }: CallSettings = {}) => {
      const unary = method as UnaryMethod<object, object>
      const metadata: Record<string, string> = {}
      if (idempotencyKey !== undefined) metadata[IDEMPOTENCY_KEY_HEADER] = idempotencyKey

      const options = { metadata, timeoutMs, ...(signal && { signal }) }
      return callUnary(channel, unary, fromPartial(given), options)
    }
  }

  return (given: object = {}, { signal = new AbortController().signal }: CallSettings = {}) => {
    const request = fromPartial(given)
    const open = (changed: object, until: AbortSignal) =>
      callStream(
        channel,
        method as StreamMethod<object, Step>,
        { ...request, ...changed },
        {
          signal: until,
        },
      )
    if (!('resourceVersion' in request)) return open({}, signal)
    return followWatch<Step>({
      open: (resourceVersion, until) => open({ resourceVersion }, until),
      from: request.resourceVersion as bigint,
      clock: systemClock,
      signal,
      patient: false,
      onInterruption: calling.onInterruption,
    })
  }
}

/** What the responses of all watches have. */
interface Step {
  readonly type: api.WatchType
  readonly resourceVersion: bigint
}

interface Message {
  fromPartial(value: object): object
}

/** The contract names each request after its method; its linter sees to that. */
function requestOf(method: string): Message {
  const type = `${method[0]!.toUpperCase()}${method.slice(1)}Request`
  const message = (api as unknown as Readonly<Record<string, Message | undefined>>)[type]
  assert(message !== undefined, `the contract has no ${type}`)
  return message
}
