/**
 * Checks whether the node's desired state requires WireGuard encryption, and keeps that requirement
 * when an update omits it.
 */
import type { DesiredItem, DesiredState } from '@keelson/shared/model'
import { specField } from '@keelson/shared/node-items'

/** A node has at most one. */
export function wireguardItem(desired: DesiredState | undefined): DesiredItem | undefined {
  return desired?.items?.find(({ kind }) => kind === 'wireguard')
}

/** Also true for an item that cannot be read. */
export function requiresEncryption(desired: DesiredState | undefined): boolean {
  const item = wireguardItem(desired)
  return item?.intent === 'Present' && specField('wireguard', item.spec, 'encrypts') !== false
}

/** A coordinator that was restored from an older backup must not end encryption by omission. */
export function keepEncryption(stored: DesiredState, next: DesiredState): DesiredState {
  const item = wireguardItem(stored)
  if (item?.intent !== 'Present' || wireguardItem(next)) return next
  return { ...next, items: [...(next.items ?? []), item] }
}
