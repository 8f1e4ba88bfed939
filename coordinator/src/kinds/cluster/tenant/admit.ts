/** Validates the name and spec of a tenant. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  checkName,
  parentTenant,
  parseSelector,
  ROOT_TENANT,
  type TenantSpec,
} from '@keelson/shared/model'
import { checkBandwidthLimit } from '../../common/bandwidth-limit.ts'
import { refuseField, withFieldPath } from '../../common/rules.ts'

/** A tenant's Kubernetes namespace is "tenant-NAME", which is limited to 63 characters. */
const MAX_NAME_LENGTH = 56
const NAME_PATTERN = /^[a-z][a-z0-9]*(-[a-z][a-z0-9]*)*$/

/** Validates the name of a new tenant. Raises INVALID_ARGUMENT. */
export function checkTenantName(name: string): string {
  checkName('tenant', name, MAX_NAME_LENGTH)

  if (!NAME_PATTERN.test(name)) {
    refuseField('name', `"${name}" must consist of a-z and 0-9, with single hyphens between words`)
  }

  return name
}

/** The CLI command that creates a tenant. */
export function createTenantCommand(name: string): string {
  const parent = parentTenant(name)
  const isTopLevel = parent === ROOT_TENANT || parent === ''
  return `keelson tenant create ${name}${isTopLevel ? '' : ` --parent ${parent}`}`
}

/**
 * A parent's tokens reach everything that its children own, so a hyphen in a name must not choose
 * one. Only `home`, the caller's own tenant, goes without saying. Raises INVALID_ARGUMENT.
 */
export function checkParentIsNamed(name: string, spec: TenantSpec, home: string): void {
  const parent = parentTenant(name)
  if (spec.parent !== '' || parent === home || name === ROOT_TENANT) return

  const word = name.slice(home === ROOT_TENANT ? 0 : home.length + 1).replaceAll('-', '')
  const sibling = home === ROOT_TENANT ? word : `${home}-${word}`
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `spec.parent: is required, because the hyphen makes "${name}" a child of "${parent}"`,
    {
      details: [
        `to give "${parent}" access to all that it owns: ${createTenantCommand(name)}`,
        `otherwise choose a name such as "${sibling}"`,
      ],
    },
  )
}

/** Validates and normalizes a tenant's spec, and fills in its parent. Raises INVALID_ARGUMENT. */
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

  // A bandwidth limit of 0 means unlimited, and is stored as an absent field.
  const { interfaceLimitBitsPerSecond: limit, ...specWithoutLimit } = spec
  checkBandwidthLimit('spec.interface_limit_bits_per_second', limit)
  return {
    ...(limit ? spec : specWithoutLimit),
    parent,
    allowedStorageClasses: [...new Set(spec.allowedStorageClasses)].sort(),
  }
}
