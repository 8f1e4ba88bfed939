/** Builds the Secrets, Service and firmware UUID of a VMInstance, named as in Cozystack. */
import { createHash } from 'node:crypto'
import { type KubeMeta, type KubeObject, ownerReference } from '../../api-server/index.ts'
import { INSTANCE_PREFIX } from '../kubevirt/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import { VM_INSTANCES } from '../vm-disk/index.ts'
import type { VmInstance } from './definition.ts'

/** Name of what is made for a VM. */
export function fullName({ metadata }: VmInstance): string {
  return `${INSTANCE_PREFIX}${metadata.name}`
}

/** By these labels its Service finds it. */
export function serviceSelector(instance: VmInstance) {
  return {
    'app.kubernetes.io/name': 'vm-instance',
    'app.kubernetes.io/instance': fullName(instance),
  }
}

function metaOf(instance: VmInstance, suffix = '', labels = {}): KubeMeta {
  return {
    name: `${fullName(instance)}${suffix}`,
    ...(instance.metadata.namespace && { namespace: instance.metadata.namespace }),
    labels: { ...labels, ...serviceSelector(instance), ...MANAGED_BY_LABEL },
    ownerReferences: [ownerReference(VM_INSTANCES, instance)],
  }
}

/** An object with data. */
export interface Secret extends KubeObject {
  readonly data: Readonly<Record<string, string>>
}

const CLOUD_INIT = '-cloud-init'
const SSH_KEYS = '-ssh-keys'

/** Names of its secrets, as far as it has them. */
export function secretNames(instance: VmInstance) {
  const { cloudInit, sshKeys = [] } = instance.spec
  const name = fullName(instance)
  return {
    ...((cloudInit || sshKeys.length > 0) && { cloudInit: `${name}${CLOUD_INIT}` }),
    ...(sshKeys.length > 0 && { sshKeys: `${name}${SSH_KEYS}` }),
  }
}

/** Its secrets: what people wrote stays as they wrote it. */
export function buildSecrets(instance: VmInstance): readonly Secret[] {
  const { cloudInit, sshKeys = [] } = instance.spec
  const encode = (text: string) => Buffer.from(text).toString('base64')

  // Without user data a guest would not look for the keys that are beside it.
  const userData = cloudInit || '#cloud-config\n'
  const names = secretNames(instance)
  const keys = sshKeys.map((key, index) => [`key${index}`, encode(key.trim())])
  return [
    ...(names.cloudInit
      ? [{ metadata: metaOf(instance, CLOUD_INIT), data: { userdata: encode(userData) } }]
      : []),
    ...(names.sshKeys
      ? [{ metadata: metaOf(instance, SSH_KEYS), data: Object.fromEntries(keys) }]
      : []),
  ]
}

/** An unused port: a Service must have at least one. */
const NO_PORT = 65_535

export interface Service extends KubeObject {
  readonly spec: { readonly type: string; readonly [field: string]: unknown }
}

/** Its Service: a name within the cluster, or an address outside. */
export function buildService(instance: VmInstance, hasProxy = true): Service {
  const { external, externalAllowICMP = true, externalMethod, externalPorts = [] } = instance.spec
  const selector = serviceSelector(instance)
  const user = { 'apps.cozystack.io/user-service': 'true' }
  if (!external) {
    return {
      metadata: metaOf(instance, '', user),
      spec: { type: 'ClusterIP', clusterIP: 'None', selector, ports: [{ port: NO_PORT }] },
    }
  }

  const isWhole = externalMethod === 'WholeIP'
  const ports = externalPorts.map((port) => ({ name: `port-${port}`, port, targetPort: port }))

  // Cozystack's proxy lets in TCP and UDP: with this port the address is there and nothing open.
  const none = isWhole
    ? { port: NO_PORT }
    : { name: 'no-ports', port: NO_PORT, protocol: 'SCTP' as const }

  return {
    metadata: {
      ...metaOf(instance, '', {
        ...user,
        // kube-proxy and Cilium skip a Service with this label.
        ...(hasProxy && { 'service.kubernetes.io/service-proxy-name': 'cozy-proxy' }),
      }),
      annotations: {
        'networking.cozystack.io/wholeIP': String(isWhole),
        ...(!isWhole && { 'networking.cozystack.io/allowICMP': String(externalAllowICMP) }),
      },
    },
    spec: {
      type: 'LoadBalancer',
      externalTrafficPolicy: 'Local',
      allocateLoadBalancerNodePorts: !hasProxy,
      selector,
      ports: ports.length > 0 ? ports : [none],
    },
  }
}

/**
 * What its firmware calls it: the same for the same name and seed, and the same as in Cozystack, so
 * that cloud-init does not begin again in a VM that comes from there.
 */
export function firmwareUuid(instance: VmInstance): string {
  const { cloudInitSeed = '' } = instance.spec
  const text = `${instance.metadata.namespace}-${fullName(instance)}-${cloudInitSeed}`
  const hash = createHash('sha256').update(text).digest('hex')
  const part = (from: number, to: number) => hash.slice(from, to)
  return `${part(0, 8)}-${part(8, 12)}-4${part(13, 16)}-9${part(17, 20)}-${part(20, 32)}`
}
