/** Validates the name and spec of a tenant. */

import {
  checkName,
  parentTenant,
  parseSelector,
  ROOT_TENANT,
  type TenantSpec,
} from '@keelson/shared/model'
import { checkBandwidthLimit } from '../../common/bandwidth-limit.ts'
import { refuseField, withFieldPath } from '../../common/rules.ts'

/** "tenant-" and the name is a namespace, which has 63 characters at most. */
const LONGEST_NAME = 56
const NAME = /^[a-z][a-z0-9]*(-[a-z][a-z0-9]*)*$/

/** A name for a new tenant; INVALID_ARGUMENT. */
export function checkTenantName(name: string): string {
  checkName('tenant', name, LONGEST_NAME)

  if (!NAME.test(name)) {
    refuseField('name', `"${name}" must consist of a-z and 0-9, with single hyphens between words`)
  }

  return name
}

/** Completes what is wanted of a tenant; INVALID_ARGUMENT. */
export function admitTenantSpec(name: string, spec: TenantSpec): TenantSpec {
  const parent = parentTenant(name)
  if (spec.parent !== '' && spec.parent !== parent) {
    refuseField(
      'spec.parent',
      `the parent of "${name}" is "${parent}": a child tenant is named <parent>-<word>`,
    )
  }

  withFieldPath('spec.node_selector', () => parseSelector(spec.nodeSelector))

  if (name === ROOT_TENANT && spec.allowedStorageClasses.length > 0) {
    refuseField('spec.allowed_storage_classes', 'the root tenant cannot be restricted')
  }

  const { interfaceLimitBitsPerSecond: limit, ...unlimited } = spec
  checkBandwidthLimit('spec.interface_limit_bits_per_second', limit)
  return {
    ...(limit ? spec : unlimited),
    parent,
    allowedStorageClasses: [...new Set(spec.allowedStorageClasses)].sort(),
  }
}
