/** Validates resource names, and derives node names from hostnames. */
import { KeelsonError } from '../errors/index.ts'

const DNS_LABEL = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/

/**
 * Checks a name: a DNS label (RFC 1123) of at most `maxLength` characters.
 * Raises INVALID_ARGUMENT that names the rule.
 */
export function checkName(kind: string, name: string, maxLength = 63): string {
  const shown = name.length > 80 ? `${name.slice(0, 80)}…` : name
  if (name === '') throw new KeelsonError('INVALID_ARGUMENT', `${kind} name is empty`)

  if (name.length > maxLength) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${kind} name "${shown}" has ${name.length} characters, at most ${maxLength} are allowed`,
    )
  }

  if (!DNS_LABEL.test(name)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${kind} name "${shown}" is not a DNS label (a-z, 0-9 and '-', no '-' at either end)`,
    )
  }

  return name
}

/**
 * Names that DRBD's tools take for something else than a resource: every one, a device by its
 * number, a section of their configuration.
 */
const RESERVED_FOR_DRBD = /^(all|global|minor-\d+)$/

/**
 * Rejects a new volume whose replicated device would be indistinguishable from others:
 * INVALID_ARGUMENT.
 */
export function checkNewVolumeName(name: string): void {
  if (isStorageName(name)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `the name "${name}" is reserved for migrated volumes`,
    )
  }

  if (!RESERVED_FOR_DRBD.test(name)) return
  throw new KeelsonError('INVALID_ARGUMENT', `the volume name "${name}" is reserved`, {
    details: ['the DRBD tools reserve "all", "global" and "minor-<number>"'],
  })
}

/** The names that a storage migration with this UID gives to what it creates. */
export function migrationNames(uid: string): {
  readonly storageName: string
  readonly temporaryVolume: string
} {
  const id = uid.slice(0, 8) + uid.slice(-8)
  return { storageName: `migrated-${id}`, temporaryVolume: `migration-${id}` }
}

/** The name of the storage of a new volume with this UID, whose own name foreign data has. */
export function substituteStorageName(uid: string): string {
  return `renamed-${uid.slice(0, 8)}${uid.slice(-8)}`
}

/** Whether the name is from `migrationNames` or `substituteStorageName`. */
export function isStorageName(name: string): boolean {
  return /^(migrated|renamed)-[\da-f]{16}$/.test(name)
}

/** A host name as a node's name: "Rack1_N2.example" is "rack1-n2-example"; may be empty. */
export function nodeNameOf(hostName: string): string {
  const label = hostName
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]/g, '-')
    .slice(0, 63)

  return label.replaceAll(/^-+|-+$/g, '')
}
