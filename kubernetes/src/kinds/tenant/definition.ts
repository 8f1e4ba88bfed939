/** What `kubectl explain tenants` says. */
import { appDefinition, appKind, readyPath, type Schema } from '../apps-group/index.ts'
import { ISOLATION_LEVELS } from './spec.ts'

/** Tenants. */
export const KIND = appKind('Tenant', 'tenants')

/** Amounts as Kubernetes writes them, and as people do: "500m", "1.5Gi", "2GB", "1e9". */
const QUANTITY = String.raw`^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][+-]?[0-9]+|[num]|([kKMGTPE]i?)?B?)$`

/** A service that a tenant may run itself. */
function service(name: string): Schema {
  const description = `Runs ${name} of its own. Otherwise it uses that of the nearest ancestor with one.`
  return { type: 'boolean', default: false, description }
}

/** The CustomResourceDefinition. */
export const DEFINITION = appDefinition({
  kind: KIND,
  description:
    'An owner of resources with a namespace of its own. It lives in the namespace of its parent, ' +
    'and its tenants live in its own: x in tenant-root has tenant-x, y in tenant-x has tenant-x-y.',
  columns: [
    { name: 'Own namespace', type: 'string', jsonPath: '.status.namespace' },
    { name: 'Ready', type: 'string', jsonPath: readyPath('status') },
    { name: 'Status', type: 'string', jsonPath: readyPath('message') },
    { name: 'Host', type: 'string', jsonPath: '.status.host', priority: 1 },
  ],
  spec: {
    host: {
      ...{ type: 'string', default: '', maxLength: 253 },
      description:
        'Domain below which its services are reached. Empty takes its name and the host of its ' +
        'parent: x below example.org has x.example.org.',
    },
    etcd: service('an etcd for Kubernetes clusters'),
    monitoring: service('a monitoring'),
    ingress: service('an ingress controller'),
    seaweedfs: service('an object storage'),
    gateway: service('a gateway of the Gateway API'),
    computeplane: {
      ...{ type: 'boolean', default: false },
      description: 'Runs a cluster of its own for code that nobody trusts.',
    },
    schedulingClass: {
      ...{ type: 'string', default: '' },
      description:
        'SchedulingClass for the pods in it. One that the parent has stands; empty takes it.',
    },
    resourceQuotas: {
      ...{ type: 'object', default: {} },
      additionalProperties: { 'x-kubernetes-int-or-string': true, pattern: QUANTITY },
      description:
        'Most that it and the tenants below it may use together, such as cpu, memory, storage, ' +
        'pods, services.loadbalancers, nvidia.com/gpu, or ' +
        '<class>.storageclass.storage.k8s.io/requests.storage. What is left out is bounded by ' +
        'the nearest ancestor that has it.',
    },
    allowedStorageClasses: {
      ...{ type: 'array', items: { type: 'string' } },
      description:
        'Classes of Keelson that it and the tenants below it may use; an empty list allows those ' +
        'of the parent.',
    },
    nodeSelector: {
      ...{ type: 'string' },
      description:
        'Labels of the hosts for its volumes and machines, such as pool=shop; those of the ' +
        'parent hold, too.',
    },
    isolationLevel: {
      ...{ type: 'string', enum: ISOLATION_LEVELS },
      description:
        'Host: its machines share no host with those of tenants beside it. Storage: nor do its ' +
        'volumes share a pool. Inherited takes that of the parent, and Network is the least.',
    },
    maxPriority: {
      type: 'integer',
      format: 'int32',
      description: "Highest VM priority that the tenant's Keelson tokens may set.",
    },
    isolated: {
      ...{ type: 'boolean' },
      description: 'Does nothing: tenants are always kept apart. Older manifests have it.',
    },
  },
  status: {
    namespace: { type: 'string', description: 'Namespace for what it owns.' },
    host: { type: 'string', description: 'Domain below which its services are reached.' },
  },
  rules: [
    {
      rule: "self.metadata.name.matches('^[a-z][a-z0-9]*$')",
      message:
        'tenant names must start with a lowercase letter and contain only lowercase letters and ' +
        'digits; dashes are not allowed, because they part the names of a tree',
    },
  ],
})
