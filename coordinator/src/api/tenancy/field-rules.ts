/**
 * Defines what a tenant may put in each request field that can hold a name. Tenant-owned resource
 * types declare their references in `tenancy`; this file adds privileged fields and the other
 * services. A text field without a rule or `open_to_tenants` is denied, and a test names it.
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
  sourceImage,
  withoutSnat,
} from './conditional-rules.ts'
import {
  DECLARED_ACCESS,
  DECLARED_METHODS,
  type FieldTable,
  hasField,
  mapFields,
  mergeFields,
} from './declarations.ts'
import {
  checkedByMethod,
  declaredRule,
  type FieldRule,
  ifSet,
  own,
  ownTenant,
  reserved,
  see,
} from './references.ts'
import { VM_SNAPSHOTS } from './vm-snapshot-rules.ts'

/** Rules by message name and field name. */
export type FieldRules = FieldTable<FieldRule>

/** Labels, filters, paging and preconditions, which mean the same in every request. */
export const PLAIN_FIELDS: ReadonlySet<string> = new Set([
  'labels',
  'setLabels',
  'removeLabels',
  'labelSelector',
  'nameFilter',
  'where',
  'orderBy',
  'pageToken',
  'expectedUid',
  'expectedSourceUid',
  'updateMask',
])

const node = reserved("cannot choose nodes, or change an administrator's choice")
const pool = reserved('cannot choose pools', 'name a storage class instead')
const replicas = reserved('cannot choose the replica count', 'name a storage class instead')
const segment = reserved('cannot choose segments or physical networks')
const routing = reserved('cannot set routed ranges or BGP', 'ask a cluster administrator')
const kubernetes = reserved('cannot act for the Kubernetes layer')

const VOLUME_COPY = { storageClass: see, replicas: replicaCount, kubernetes }

const DECLARED: FieldRules = mergeFields(
  mapFields(DECLARED_ACCESS, declaredRule),
  ...[...DECLARED_METHODS]
    .filter(([method]) => hasField(method, 'tenant'))
    .map(([method, access]) => ({
      [`${method}Request`]: { tenant: access === 'read' ? see : ownTenant },
    })),
)

const STORAGE: FieldRules = {
  CreateVolumeRequest: { kubernetes, preferredNode: ifSet(node) },
  CloneVolumeRequest: VOLUME_COPY,
  ListVolumesRequest: { node },

  VolumeSpec: { pool: ifSet(pool), nodes: ifSet(node), replicas: replicaCount, image: sourceImage },
  CreateSnapshotGroupRequest: { volumes: own('volume') },
  RestoreSnapshotRequest: VOLUME_COPY,
  ImageSpec: { url: reserved('cannot make nodes download a URL', 'upload the file instead') },
  RestoreBackupRequest: {
    storageClass: see,
    pool,
    replicas,
  },
  GetBackupTargetRequest: { name: see },
  GetStorageClassRequest: { name: see },
}

const PLACEMENT: FieldRules = {
  PlacementRules: { nodes: node, excludedNodes: node, tolerations: node },
  AffinityRule: {
    names: affinityNames,
    labelSelector: reserved(
      "cannot select by label, which would match other tenants' objects",
      'name the objects, or use a placement group',
    ),
  },
}

const VMS: FieldRules = {
  CreateVirtualMachineRequest: { kubernetes },
  UpdateVirtualMachineRequest: { kubernetes },
  ListVirtualMachinesRequest: { node },
  CloneVirtualMachineRequest: { nodes: node, storageClass: see, replicas },
  VirtualMachineSpec: { priority },
  VirtualMachineDisk: { volume: diskVolume },
  VirtualMachineInterface: { macAddress },
}

const NETWORKS: FieldRules = {
  CreateNetworkRequest: { name: newNetworkName },
  ListNetworkPortsRequest: { node },
  NetworkSpec: {
    vni: segment,
    vlanId: segment,
    physicalNetwork: segment,
    bridgeMappings: segment,
    routedRanges: routing,
    bgp: routing,
  },
  RouterExit: { keepSources: withoutSnat },
}

const APP = { kind: see, namespace: checkedByMethod, name: see }

const APPS: FieldRules = {
  GetAppKindRequest: { kind: see },
  GetAppRequest: APP,
  CreateKubeconfigRequest: { tenant: checkedByMethod, apiServer: see },
  ApplyAppRequest: APP,
  DeleteAppRequest: APP,
  GetAppSecretRequest: { ...APP, secret: see },
}

const TENANTS: FieldRules = {
  CreateTenantRequest: { name: checkedByMethod, kubernetes },
  UpdateTenantRequest: { name: checkedByMethod, kubernetes },
  DeleteTenantRequest: { name: checkedByMethod },
  GetTenantRequest: { name: see },
  ListTenantsRequest: { ancestor: see },
  ListTenantUsageRequest: { tenant: checkedByMethod },
  TenantSpec: { parent: ownTenant, allowedStorageClasses: see, maxPriority: priority },
  TenantResources: { classStorageBytes: see, devices: see },
}

const ANY_KIND: FieldRules = {
  UpdateLabelsRequest: { name: labelledObject },
  GetResourceReadingsRequest: { name: see },
  CheckSpecRequest: { name: see },
  // Each call passes the rules of its own method.
  CheckChangesRequest: { calls: checkedByMethod },
  GetOperationRequest: { name: see },
  ListOperationsRequest: { subject: see },
  WatchOperationsRequest: { name: see },
  ListAuditEntriesRequest: { target: see, tenant: see },
  ListEventsRequest: { subject: see, subjects: see },
  WatchEventsRequest: { subject: see, subjects: see },
}

export const FIELD_RULES: FieldRules = mergeFields(
  DECLARED,
  STORAGE,
  PLACEMENT,
  VMS,
  VM_SNAPSHOTS,
  NETWORKS,
  APPS,
  TENANTS,
  ANY_KIND,
)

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
