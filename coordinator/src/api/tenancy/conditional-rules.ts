/**
 * Authorizes those fields of a tenant's request whose permitted values depend on other fields or on
 * the tenant's limits.
 */

import { AffinityTarget } from '@keelson/shared/api'
import { isWithin, localName, scopeOf } from '@keelson/shared/model'
import { findResource, OWNED_KINDS } from '../../kinds/index.ts'
import { reachingNodes } from '../../placement/index.ts'
import { allowedClasses, defaultClassOf, maxPriorityOf } from '../../state/index.ts'
import {
  deny,
  type FieldRule,
  isChanged,
  own,
  owns,
  ownTenant,
  refuseTakenName,
  use,
} from './references.ts'
import { guardDescendantTenant } from './tenant-guards.ts'

/** MAC addresses of router ports begin with this. */
const ROUTER_MAC_PREFIX = '06:'

/** An affinity to another tenant's object would reveal where that is. */
export const affinityNames: FieldRule = (field) => {
  const { target } = field.message
  if (target === AffinityTarget.AFFINITY_TARGET_VOLUME) own('volume')(field)
  else if (target === AffinityTarget.AFFINITY_TARGET_VIRTUAL_MACHINE) own('virtualMachine')(field)
  else ownTenant(field)
}

/** Another owner's volume that an administrator attached read-only must stay read-only. */
export const diskVolume: FieldRule = (field) => {
  const gainsWrite = field.stored?.readOnly && !field.message.readOnly
  own('volume')(gainsWrite ? { ...field, storedValue: undefined } : field)
}

/** A create request can be repeated after its image was deleted; the decision refuses a new one. */
export const sourceImage: FieldRule = (field) => {
  const { tenant, whole } = field.reach
  const id = (field.value as string | undefined) ?? ''
  const isInReach = scopeOf(id) === '' || isWithin(scopeOf(id), tenant)
  if (!isInReach || whole.table('image').has(id)) use('image')(field)
}

/** A tenant that is limited to some storage classes gets no more replicas than the class has. */
export const replicaCount: FieldRule = (field) => {
  const { message, reach, value } = field
  const { part, tenant, whole } = reach
  if (!isChanged(field) || !allowedClasses(whole, tenant)) return

  const source = part.snapshots.get(message.snapshot as string)?.spec.volume ?? message.volume
  const name =
    message.storageClass ||
    part.volumes.get(source as string)?.spec.storageClass ||
    defaultClassOf(whole, (field.request.tenant as string) || tenant)

  const limit = whole.classes.get(name as string)?.spec.replicas
  if (limit !== undefined && (value as number) > limit) {
    deny(field, `cannot exceed the replica count of class "${name}", which is ${limit}`)
  }
}

/** Priority decides whose VM the kernel kills first, and whose is restarted first. */
export const priority: FieldRule = (field) => {
  const limit = maxPriorityOf(field.reach.whole, field.reach.tenant)
  if (isChanged(field) && (field.value as number) > limit) {
    deny(
      field,
      `cannot set a priority above ${limit}`,
      'an administrator can raise the limit with "keelson tenant update --max-priority"',
    )
  }
}

/** A network named after a node's link would capture the VMs that are meant for that link. */
export const newNetworkName: FieldRule = (field) => {
  const { whole } = field.reach
  const name = field.value as string
  const isNetwork = [name, localName(name)].some((id) => whole.table('network').has(id))
  if (!isNetwork && reachingNodes(whole, localName(name)).length > 0) {
    refuseTakenName('network', name, 'the nodes have a link of this name')
  }
}

/** In another owner's network, a chosen MAC address could be that of the gateway. */
export const macAddress: FieldRule = (field) => {
  const { message, reach, request } = field
  const mac = (field.value as string).toLowerCase()
  const network = message.network as string
  if (mac === '' || owns(reach, 'network', network)) return

  const assigned = reach.part.virtualMachines.get(request.name as string)?.status.interfaces
  if (assigned?.some((one) => one.network === network && one.macAddress === mac)) return

  const isOverlay = reach.part.table('network').get(network)?.spec.kind === 'Geneve'
  if (!isOverlay || mac.startsWith(ROUTER_MAC_PREFIX)) {
    deny(
      field,
      `cannot choose ${mac} in network "${network}", which it does not own`,
      'omit the MAC address to have one assigned',
    )
  }
}

/** Without SNAT a tenant could send from any address, because it chooses its own subnets. */
export const withoutSnat: FieldRule = (field) => {
  const { message, reach, stored, storedValue, value } = field
  const isGranted = storedValue && stored?.network === message.network
  if (value && !isGranted && !owns(reach, 'network', message.network as string)) {
    deny(
      field,
      `cannot turn off SNAT on network "${message.network}", which it does not own`,
      'use floating IPs, or ask a cluster administrator',
    )
  }
}

/** The object whose labels change. */
export const labelledObject: FieldRule = (field) => {
  const word = field.message.kind as string
  const { kind } = findResource(word)
  if (kind === 'tenant') guardDescendantTenant({ name: field.value as string }, field.reach)
  else if (OWNED_KINDS.has(kind)) own(kind)(field)
  else deny({ ...field, path: 'kind' }, `cannot change the labels of a ${word}`)
}
