/** The CustomResourceDefinition of Tenant. */
import { appDefinition, appKind, readyPath, type Schema } from '../apps-group/index.ts'
import { ISOLATION_LEVELS } from './spec.ts'

/** Tenants. */
export const KIND = appKind('Tenant', 'tenants')

/** Amounts as Kubernetes writes them, and as people do: "500m", "1.5Gi", "2GB", "1e9". */
const QUANTITY = String.raw`^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][+-]?[0-9]+|[num]|([kKMGTPE]i?)?B?)$`

/** A service that a tenant may run itself. */
function service(name: string): Schema {
  const description = `Deploys ${name} for this tenant. Otherwise the tenant uses its nearest ancestor's.`
  return { type: 'boolean', default: false, description }
}

/** The CustomResourceDefinition. */
export const DEFINITION = appDefinition({
  kind: KIND,
  description:
    "An owner of resources with its own namespace. Create it in its parent's namespace: x in " +
    'tenant-root gets the namespace tenant-x, and y in tenant-x gets tenant-x-y.',
  columns: [
    { name: 'Own namespace', type: 'string', jsonPath: '.status.namespace' },
    { name: 'Ready', type: 'string', jsonPath: readyPath('status') },
    { name: 'Status', type: 'string', jsonPath: readyPath('message') },
    { name: 'Host', type: 'string', jsonPath: '.status.host', priority: 1 },
  ],
  spec: {
    host: {
      type: 'string',
      default: '',
      maxLength: 253,
      description:
        "Base domain of the tenant's services. Defaults to its name under its parent's domain, " +
        'such as x.example.org.',
    },
    etcd: service('an etcd for Kubernetes clusters'),
    monitoring: service('a monitoring'),
    ingress: service('an ingress controller'),
    seaweedfs: service('an object storage'),
    gateway: {
      type: 'boolean',
      default: false,
      description: 'Ignored: Keelson labels the namespace, but deploys no gateway. Use ingress.',
    },
    computeplane: {
      type: 'boolean',
      default: false,
      description: 'Ignored. Create a Kubernetes app to run untrusted code in a separate cluster.',
    },
    schedulingClass: {
      type: 'string',
      default: '',
      description:
        'Ignored: Keelson labels the namespace, but installs no scheduler that reads the label.',
    },
    resourceQuotas: {
      type: 'object',
      default: {},
      additionalProperties: { 'x-kubernetes-int-or-string': true, pattern: QUANTITY },
      description:
        'Quota for the tenant and its descendants, such as cpu, memory, storage, pods, ' +
        'services.loadbalancers, nvidia.com/gpu, or ' +
        '<class>.storageclass.storage.k8s.io/requests.storage. An omitted resource is limited ' +
        'by the nearest ancestor that sets it.',
    },
    allowedStorageClasses: {
      type: 'array',
      items: { type: 'string' },
      description:
        'Keelson storage classes that the tenant and its descendants may use; an empty list ' +
        "inherits the parent's.",
    },
    nodeSelector: {
      type: 'string',
      description:
        "Node selector for the tenant's volumes and VMs, such as pool=shop. The parent's " +
        'selector also applies.',
    },
    isolationLevel: {
      type: 'string',
      enum: ISOLATION_LEVELS,
      description:
        'Isolation level. Network is the minimum. Host: VMs share no node with other tenants. ' +
        "Storage: volumes share no pool either. Inherited: the parent's level.",
    },
    maxPriority: {
      type: 'integer',
      format: 'int32',
      description: "Highest VM priority that the tenant's Keelson tokens may set.",
    },
    isolated: {
      type: 'boolean',
      description: 'Does nothing: tenants are always isolated. Accepted for older manifests.',
    },
  },
  status: {
    namespace: { type: 'string', description: "Namespace of the tenant's resources." },
    host: { type: 'string', description: "Base domain of the tenant's services." },
  },
  rules: [
    {
      rule: "self.metadata.name.matches('^[a-z][a-z0-9]*$')",
      message:
        'tenant names must start with a lowercase letter and contain only lowercase letters ' +
        'and digits; dashes are not allowed, because they separate parent and child names',
    },
  ],
})
