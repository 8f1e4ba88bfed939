/**
 * Defines the admission policies that reject invalid Tenants, and protect tenant namespaces and
 * read-only Tenants. The API server enforces them even while keelson-kubernetes is down.
 */
import { ROOT_NAMESPACE } from '../../cluster/index.ts'
import { APPS_GROUP, admissionPolicy } from '../apps-group/index.ts'
import type { InstallManifest } from '../installed/index.ts'

/** On the namespace of a tenant that is not being deleted. */
export const GUARDED_MARKER = 'keelson.io/tenant'
/** On a Tenant that shows what was made in Keelson. */
export const READ_ONLY_MARKER = 'keelson.io/read-only'
/** Value of both when the layer is about to delete what has them; no tenant is called so. */
export const DELETION_ALLOWED = 'Gone'

/** A condition that must hold, and what is said if it does not; both in CEL. */
interface Guard {
  readonly name: string
  readonly resource: 'namespaces' | 'tenants'
  readonly operations: readonly ('CREATE' | 'DELETE' | 'UPDATE')[]
  /** Where it counts; everywhere if left out. */
  readonly only?: string
  readonly holds: string
  readonly message: string
}

/** Whether an object has a label. */
function labelled(label: string, object = 'oldObject'): string {
  return `has(${object}.metadata.labels) && '${label}' in ${object}.metadata.labels`
}

/** Whether an object that exists is to be kept from people. */
function guarded(label: string): string {
  return `${labelled(label)} && oldObject.metadata.labels['${label}'] != '${DELETION_ALLOWED}'`
}

const NAMESPACE =
  `(object.metadata.namespace == '${ROOT_NAMESPACE}' ? 'tenant' : object.metadata.namespace)` +
  " + '-' + object.metadata.name"

/** A dash means none: no host name ends with one. */
const PARENT_HOST = "namespaceObject.metadata.?labels[?'namespace.cozystack.io/host'].orValue('-')"

const GUARDS: readonly Guard[] = [
  {
    name: 'place',
    resource: 'tenants',
    operations: ['CREATE'],
    holds: "object.metadata.namespace.startsWith('tenant-')",
    message:
      `'a Tenant must be created in the namespace of its parent, such as ${ROOT_NAMESPACE}; ' + ` +
      "object.metadata.namespace + ' is not a tenant namespace'",
  },
  {
    name: 'length',
    resource: 'tenants',
    operations: ['CREATE'],
    holds: `size(${NAMESPACE}) <= 63`,
    message:
      `'its namespace would be ' + ${NAMESPACE} + ' with ' + string(size(${NAMESPACE})) + ` +
      "' characters, and 63 are allowed: choose a shorter name'",
  },
  {
    name: 'host',
    resource: 'tenants',
    operations: ['CREATE', 'UPDATE'],
    only: "has(object.spec.host) && object.spec.host != ''",
    // A user who may create namespaces is a cluster administrator, and knows each domain's owner.
    holds:
      '(oldObject != null && has(oldObject.spec.host) && oldObject.spec.host == object.spec.host)' +
      ` || object.spec.host.endsWith('.' + ${PARENT_HOST})` +
      " || authorizer.group('').resource('namespaces').check('create').allowed()",
    message:
      "'host ' + object.spec.host + ' is not a subdomain of the parent domain, ' + " +
      `${PARENT_HOST} + ': only a cluster administrator can set it'`,
  },
  {
    name: 'root',
    resource: 'tenants',
    operations: ['DELETE'],
    holds: `oldObject.metadata.namespace != '${ROOT_NAMESPACE}' || oldObject.metadata.name != 'root'`,
    message: "'the root tenant cannot be deleted'",
  },
  {
    name: 'read-only',
    resource: 'tenants',
    operations: ['UPDATE', 'DELETE'],
    only: guarded(READ_ONLY_MARKER),
    // The layer says who it is; that keeps people from mistakes, not from what they may do.
    holds:
      "(has(request.options.fieldManager) && request.options.fieldManager == 'keelson')" +
      ` || (object != null && !(${labelled(READ_ONLY_MARKER, 'object')}))`,
    message:
      "'this tenant was made in Keelson, and is changed and deleted there. To do that here from now " +
      "on: kubectl label tenant ' + oldObject.metadata.name + ' --namespace ' + " +
      `oldObject.metadata.namespace + ' ${READ_ONLY_MARKER}-'`,
  },
  {
    name: 'namespace',
    resource: 'namespaces',
    operations: ['DELETE'],
    only: guarded(GUARDED_MARKER),
    holds: 'false',
    message:
      "'namespace ' + oldObject.metadata.name + ' belongs to a tenant: delete the Tenant, " +
      "which removes its contents in order. See kubectl get tenants --all-namespaces'",
  },
]

/** All guards, for installing. */
export const GUARD_POLICIES: readonly InstallManifest[] = GUARDS.flatMap((guard) => {
  const { holds, message, name, only, operations, resource } = guard
  const apiGroups = [resource === 'tenants' ? APPS_GROUP : '']
  const rule = { apiGroups, apiVersions: ['*'], operations, resources: [resource] }
  return admissionPolicy(`keelson-tenant-${name}`, 'Deny', {
    failurePolicy: 'Fail',
    matchConstraints: { resourceRules: [rule] },
    ...(only && { matchConditions: [{ name: 'only', expression: only }] }),
    validations: [{ expression: holds, messageExpression: message }],
  })
})
