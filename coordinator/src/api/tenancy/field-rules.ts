/**
 * The tenancy rule of every request field that can hold a name, by message. Numbers and flags are
 * listed only where they grant a privilege. A missing text field is denied, and a test names it.
 */
import {
  networkSpecCodec,
  routerSpecCodec,
  tenantSpecCodec,
  virtualMachineSpecCodec,
} from '@keelson/shared/codec'
import type { RecordTypes, StateView } from '../../state/index.ts'
import {
  affinityNames,
  diskVolume,
  labelledObject,
  macAddress,
  newNetworkName,
  priority,
  replicaCount,
  snapshotGroupVolumes,
  withoutSnat,
} from './conditional-rules.ts'
import {
  checkedByMethod,
  type FieldRule,
  ifSet,
  newName,
  own,
  ownTenant,
  plain,
  reserved,
  see,
  use,
} from './references.ts'

/** Rules by message name and field name. */
export type FieldRules = Readonly<Record<string, Readonly<Record<string, FieldRule>>>>

/** Labels, filters and paging, which mean the same in every request. */
export const PLAIN_FIELDS: ReadonlySet<string> = new Set([
  'labels',
  'setLabels',
  'removeLabels',
  'labelSelector',
  'nameFilter',
  'where',
  'orderBy',
  'pageToken',
])

const node = reserved("cannot choose nodes, or change an administrator's choice")
const pool = reserved('cannot choose pools', 'name a storage class instead')
const segment = reserved('cannot choose segments or physical networks')
const kubernetes = reserved('cannot act for the Kubernetes layer')

const VOLUME_COPY = { storageClass: see, replicas: replicaCount, tenant: ownTenant, kubernetes }

const STORAGE: FieldRules = {
  CreateVolumeRequest: { name: newName('volume'), tenant: ownTenant, kubernetes },
  CloneVolumeRequest: { ...VOLUME_COPY, volume: own('volume'), name: newName('volume') },
  ResizeVolumeRequest: { name: own('volume') },
  DeleteVolumeRequest: { name: own('volume') },
  GetVolumeRequest: { name: see },
  ListVolumesRequest: { node },
  WatchVolumesRequest: { name: see },
  VolumeSpec: {
    // Allowed classes are enforced with the quotas, for every caller.
    storageClass: see,
    pool: ifSet(pool),
    nodes: ifSet(node),
    replicas: replicaCount,
    sourceSnapshot: own('snapshot'),
    image: see,
  },
  CreateSnapshotRequest: { name: newName('snapshot'), volume: own('volume') },
  CreateSnapshotGroupRequest: { name: plain, volumes: snapshotGroupVolumes },
  RestoreSnapshotRequest: { ...VOLUME_COPY, snapshot: own('snapshot'), volume: newName('volume') },
  RollbackSnapshotRequest: { snapshot: own('snapshot') },
  DeleteSnapshotRequest: { name: own('snapshot') },
  GetSnapshotRequest: { name: see },
  ListSnapshotsRequest: { volume: see },
  GetImageRequest: { name: see },
  GetStorageClassRequest: { name: see },
}

const PLACEMENT: FieldRules = {
  // A node selector can only narrow the nodes that the tenant may use.
  PlacementRules: { nodeSelector: plain, nodes: node, excludedNodes: node, tolerations: node },
  AffinityRule: {
    names: affinityNames,
    labelSelector: reserved(
      "cannot select by label, which would match other tenants' objects",
      'name the objects, or use a placement group',
    ),
    failureDomain: plain,
  },
  // Group names are scoped to the tenant.
  GroupRule: { name: plain, failureDomain: plain },
  ReplicaRule: { failureDomain: plain },
}

const VMS: FieldRules = {
  CreateVirtualMachineRequest: { name: newName('virtualMachine'), tenant: ownTenant, kubernetes },
  UpdateVirtualMachineRequest: { name: own('virtualMachine'), kubernetes },
  PowerVirtualMachineRequest: { name: own('virtualMachine') },
  DeleteVirtualMachineRequest: { name: own('virtualMachine') },
  GetVirtualMachineRequest: { name: see },
  ListVirtualMachinesRequest: { tenant: see, node },
  WatchVirtualMachinesRequest: { name: see },
  VirtualMachineSpec: { priority },
  ComputeDemand: { cpuModel: plain, cpuFeatures: plain, architecture: plain },
  // Placement offers only the devices that an administrator has set aside for guests.
  DeviceDemand: { resource: see, pciId: see },
  VirtualMachineDisk: { name: plain, volume: diskVolume },
  NewVolume: { name: newName('volume') },
  VirtualMachineInterface: { name: plain, network: use('network'), macAddress, ipAddresses: plain },
  CloudInit: { sshKeys: plain, userData: plain },
  OpenConsoleRequest: { virtualMachine: own('virtualMachine') },
  CaptureScreenRequest: { virtualMachine: own('virtualMachine') },
  // A random id, known only to the user who opened the console.
  WriteConsoleRequest: { console: plain },
}

const NETWORKS: FieldRules = {
  CreateNetworkRequest: { name: newNetworkName, tenant: ownTenant },
  UpdateNetworkRequest: { name: own('network') },
  DeleteNetworkRequest: { name: own('network') },
  GetNetworkRequest: { name: see },
  ListNetworksRequest: { tenant: see },
  ListNetworkPortsRequest: { network: own('network'), node },
  TracePacketsRequest: { from: checkedByMethod, to: checkedByMethod },
  NetworkSpec: {
    vni: segment,
    vlanId: segment,
    physicalNetwork: segment,
    bridgeMappings: segment,
    domain: plain,
  },
  Subnet: { cidr: plain, gateway: plain, excludedRanges: plain },
  DhcpOptions: { dnsServers: plain, searchDomains: plain, ntpServers: plain },
  Route: { destination: plain, nextHop: plain },

  CreateRouterRequest: { name: newName('router'), tenant: ownTenant },
  UpdateRouterRequest: { name: own('router') },
  DeleteRouterRequest: { name: own('router') },
  GetRouterRequest: { name: see },
  ListRoutersRequest: { tenant: see },
  // Naming a peer has no effect until the peer's owner names this router too.
  RouterSpec: { networks: own('network'), peers: plain },
  RouterExit: { network: use('network'), keepSources: withoutSnat },
  FloatingAddress: { virtualMachine: own('virtualMachine'), address: plain },

  CreateLoadBalancerRequest: { name: newName('loadBalancer'), tenant: ownTenant },
  UpdateLoadBalancerRequest: { name: own('loadBalancer') },
  DeleteLoadBalancerRequest: { name: own('loadBalancer') },
  GetLoadBalancerRequest: { name: see },
  ListLoadBalancersRequest: { tenant: see },
  // VM selectors and group names are resolved among the objects of the same owner.
  LoadBalancerSpec: {
    router: own('router'),
    network: own('network'),
    address: plain,
    machineSelector: see,
  },

  CreateSecurityGroupRequest: { name: newName('securityGroup'), tenant: ownTenant },
  UpdateSecurityGroupRequest: { name: own('securityGroup') },
  DeleteSecurityGroupRequest: { name: own('securityGroup') },
  GetSecurityGroupRequest: { name: see },
  ListSecurityGroupsRequest: { tenant: see },
  SecurityGroupSpec: { machineSelector: see },
  SecurityRule: { cidrs: plain, groups: see },
}

const APP = { kind: see, namespace: checkedByMethod, name: see }

const APPS: FieldRules = {
  GetAppKindRequest: { kind: see },
  GetAppRequest: APP,
  ApplyAppRequest: { ...APP, spec: plain },
  DeleteAppRequest: APP,
  GetAppSecretRequest: { ...APP, secret: see },
}

const TENANTS: FieldRules = {
  CreateTenantRequest: { name: checkedByMethod, kubernetes },
  UpdateTenantRequest: { name: checkedByMethod, kubernetes },
  DeleteTenantRequest: { name: checkedByMethod },
  GetTenantRequest: { name: see },
  ListTenantsRequest: { ancestor: see },
  ListTenantUsageRequest: { tenant: checkedByMethod, fromDay: plain, toDay: plain },
  TenantSpec: {
    parent: ownTenant,
    nodeSelector: plain,
    allowedStorageClasses: see,
    maxPriority: priority,
  },
  TenantResources: { classStorageBytes: see, devices: see, extended: plain },
}

const ANY_KIND: FieldRules = {
  UpdateLabelsRequest: { kind: plain, name: labelledObject },
  GetResourceReadingsRequest: { kind: plain, name: see },
  // The spec is only normalised; no reference in it is resolved.
  CheckSpecRequest: { kind: plain, name: see, spec: plain },
  // Each call passes the rules of its own method.
  CheckChangesRequest: { calls: checkedByMethod },
  GetOperationRequest: { name: see },
  ListOperationsRequest: { subject: see },
  WatchOperationsRequest: { name: see },
  ListEventsRequest: { subject: see, subjects: see },
  WatchEventsRequest: { subject: see, subjects: see },
}

/** All rules. */
export const FIELD_RULES: FieldRules = {
  ...STORAGE,
  ...PLACEMENT,
  ...VMS,
  ...NETWORKS,
  ...APPS,
  ...TENANTS,
  ...ANY_KIND,
}

type StoredSpec = (state: StateView, name: string) => object | undefined

function storedSpec<K extends 'network' | 'router' | 'tenant' | 'virtualMachine'>(
  kind: K,
  codec: { write(spec: RecordTypes[K]['spec']): object },
): StoredSpec {
  return (state, name) => {
    const record = state.table(kind).get(name)
    return record && codec.write(record.spec)
  }
}

/** The spec that an update replaces, where administrators can set more than tenants. */
export const STORED_SPECS: Readonly<Record<string, StoredSpec>> = {
  UpdateNetwork: storedSpec('network', networkSpecCodec),
  UpdateRouter: storedSpec('router', routerSpecCodec),
  UpdateTenant: storedSpec('tenant', tenantSpecCodec),
  UpdateVirtualMachine: storedSpec('virtualMachine', virtualMachineSpecCodec),
}
