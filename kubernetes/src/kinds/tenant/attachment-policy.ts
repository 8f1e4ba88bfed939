/**
 * The admission policy that keeps a tenant's pods out of other tenants' networks. Multus and
 * Kube-OVN follow any pod's annotations, which a tenant controls through a KubeVirt VirtualMachine.
 */
import { ROOT_NAMESPACE } from '../../cluster/index.ts'
import { admissionPolicy } from '../apps-group/index.ts'
import type { InstallManifest } from '../installed/index.ts'
import { tenantLabel } from './namespace.ts'

const SWITCH = 'ovn.kubernetes.io/logical_switch'
const VALUE = 'object.metadata.annotations[key]'

/** Only new values count, so that existing pods can still be updated. */
const CHANGED_KEYS = `object.metadata.annotations.filter(key,
  oldObject == null || oldObject.metadata.?annotations[?key].orValue('') != ${VALUE})`

/**
 * Multus takes a list of "namespace/name", or JSON with keys in any case. An escape sequence could
 * hide a namespace.
 */
const FOREIGN_ATTACHMENTS = String.raw`variables.changed.filter(key,
  key in ['k8s.v1.cni.cncf.io/networks', 'v1.multus-cni.io/default-network'] && (
    ${VALUE}.contains('\\') ||
    ${VALUE}.findAll(r'(?i)"namespace"\s*:\s*"tenant-[^"]*')
      .exists(field, !field.endsWith('"' + request.namespace)) ||
    ${VALUE}.split(',').exists(item, item.contains('/') &&
      item.trim().startsWith('tenant-') && !item.trim().startsWith(request.namespace + '/'))))`

/** A pod may name the subnets of its namespace, and for a VPC's attachment that VPC's subnet. */
const FOREIGN_SUBNETS = `variables.changed.filter(key,
  key.endsWith('.kubernetes.io/logical_switch') &&
  key != ${VALUE} + '.' + request.namespace + '.${SWITCH}' &&
  !(${VALUE} in namespaceObject.metadata.?annotations[?'${SWITCH}'].orValue('').split(',')))`

/** Kube-OVN's annotations that let a pod use other addresses, ports or gateways. */
const PRIVILEGED = [
  'aaps',
  'allocated',
  'bgp',
  'eip',
  'layer2_forward',
  'north_gateway',
  'port_security',
  'port_vips',
  'security_groups',
  'snat',
  'vip',
  'vpc_nat_gw',
]

/**
 * A tenant may relax port security in its own VPCs. Elsewhere, the bundle's webhook turns it on, or
 * copies the setting of the namespace.
 */
const PRIVILEGED_KEYS = `variables.changed.filter(key,
  key.matches('(^|[.])ovn[.]kubernetes[.]io/(${PRIVILEGED.join('|')})$') &&
  !key.matches('[.]' + request.namespace + '[.]ovn[.]kubernetes[.]io/(port_|layer2_)') &&
  !(key.endsWith('/port_security') &&
    ${VALUE} in ['true', namespaceObject.metadata.?annotations[?key].orValue('true')]))`

/** True for Kube-OVN itself and for cluster administrators. */
const MANAGES_SUBNETS =
  "authorizer.group('kubeovn.io').resource('subnets').check('update').allowed()"

/** The policy and its binding. */
export const ATTACHMENT_POLICY: readonly InstallManifest[] = admissionPolicy(
  'keelson-tenant-attachments',
  'Deny',
  {
    failurePolicy: 'Fail',
    matchConstraints: {
      namespaceSelector: {
        matchExpressions: [{ key: tenantLabel(ROOT_NAMESPACE), operator: 'Exists' }],
      },
      resourceRules: [
        {
          apiGroups: [''],
          apiVersions: ['v1'],
          operations: ['CREATE', 'UPDATE'],
          resources: ['pods'],
        },
      ],
    },
    matchConditions: [{ name: 'annotated', expression: 'has(object.metadata.annotations)' }],
    variables: [
      { name: 'changed', expression: CHANGED_KEYS },
      { name: 'foreign', expression: `${FOREIGN_ATTACHMENTS} + ${FOREIGN_SUBNETS}` },
      { name: 'privileged', expression: PRIVILEGED_KEYS },
    ],
    validations: [
      {
        expression: `size(variables.foreign) == 0 || ${MANAGES_SUBNETS}`,
        messageExpression:
          "'annotation ' + string(variables.foreign[0]) + ' must name networks of ' + " +
          "request.namespace + ': to reach another tenant, peer the two VirtualPrivateClouds'",
      },
      {
        expression: `size(variables.privileged) == 0 || ${MANAGES_SUBNETS}`,
        messageExpression:
          "'only a cluster administrator can set annotation ' + string(variables.privileged[0])",
      },
    ],
  },
)
