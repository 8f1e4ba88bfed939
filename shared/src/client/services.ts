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

/** Names instead of values: the npm package's declarations are generated without inference. */
const SERVICES = {
  apps: 'AppServiceService',
  audit: 'AuditServiceService',
  backups: 'BackupServiceService',
  backupTargets: 'BackupTargetServiceService',
  bridges: 'BridgeServiceService',
  cluster: 'ClusterServiceService',
  consoles: 'ConsoleServiceService',
  disks: 'DiskServiceService',
  events: 'EventServiceService',
  floatingIps: 'FloatingIpServiceService',
  hardwareProfiles: 'HardwareProfileServiceService',
  images: 'ImageServiceService',
  loadBalancers: 'LoadBalancerServiceService',
  networks: 'NetworkServiceService',
  nodes: 'NodeServiceService',
  oidc: 'OidcServiceService',
  notificationTargets: 'NotificationTargetServiceService',
  operations: 'OperationServiceService',
  placement: 'PlacementServiceService',
  replication: 'ReplicationServiceService',
  resources: 'ResourceServiceService',
  routers: 'RouterServiceService',
  schedules: 'ScheduleServiceService',
  securityGroups: 'SecurityGroupServiceService',
  settings: 'SettingServiceService',
  snapshots: 'SnapshotServiceService',
  sshKeys: 'SshKeyServiceService',
  storageClasses: 'StorageClassServiceService',
  storagePools: 'StoragePoolServiceService',
  tenants: 'TenantServiceService',
  virtualMachines: 'VirtualMachineServiceService',
  vmSnapshots: 'VmSnapshotServiceService',
  volumes: 'VolumeServiceService',
} as const

/** Every service of the API by what it is about. */
export type Services = {
  readonly [Name in keyof typeof SERVICES]: Service<(typeof api)[(typeof SERVICES)[Name]]>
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
  const services = Object.entries(SERVICES).map(([name, service]) => {
    const methods = generated<ServiceMethods>(service)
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
  return generated(`${method[0]!.toUpperCase()}${method.slice(1)}Request`)
}

function generated<Definition>(name: string): Definition {
  const definition = (api as unknown as Readonly<Record<string, Definition | undefined>>)[name]
  assert(definition !== undefined, `the contract has no ${name}`)
  return definition
}
