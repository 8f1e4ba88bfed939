/** Validates and normalizes the spec of a storage class. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  checkLabelKey,
  checkName,
  type DiskLimits,
  parseSelector,
  RACK_LABEL,
  type ReplicationPolicy,
  type StorageClassSpec,
} from '@keelson/shared/model'
import { refuseField } from '../../common/rules.ts'
import { checkReplicas } from '../replica/admit.ts'

/** A DRBD option as SECTION.NAME. The handlers section is excluded: its commands run as root. */
const OPTION_NAME = /^(options|net|disk)\.[a-z][a-z0-9-]*$/
const OPTION_VALUE = /^[A-Za-z0-9][A-Za-z0-9._:/+-]*$/
/**
 * DRBD options that Keelson sets itself, because they decide who may write and whose data wins.
 * Each maps to the storage class field that controls it, or to '' if there is none.
 */
const RESERVED_OPTIONS: Readonly<Record<string, string>> = {
  'disk.fencing': '',
  'disk.size': '',
  'net.after-sb-0pri': '',
  'net.after-sb-1pri': '',
  'net.after-sb-2pri': '',
  'net.allow-two-primaries': '',
  'net.always-asbp': '',
  'net.cram-hmac-alg': '',
  'net.discard-my-data': '',
  'net.protocol': 'protocol',
  'net.rr-conflict': '',
  'net.shared-secret': '',
  'options.auto-promote': '',
  'options.on-no-quorum': 'on_no_quorum',
  'options.quorum-minimum-redundancy': '',
  'options.quorum': 'quorum',
}

/** Validates a replication policy and drops its default values. Raises INVALID_ARGUMENT. */
export function admitReplication(policy: ReplicationPolicy): ReplicationPolicy | undefined {
  const { always, onNoQuorum, options = {}, protocol, quorum, tieBreakerMode } = policy
  const names = Object.keys(options).sort()
  for (const name of names) checkOption(name, options[name]!)

  const admitted: ReplicationPolicy = {
    ...(always && { always }),
    ...(protocol !== undefined && protocol !== 'C' && { protocol }),
    ...(quorum !== undefined && quorum !== 'Auto' && { quorum }),
    ...(onNoQuorum === 'IOError' && { onNoQuorum }),
    ...(names.length > 0 && {
      options: Object.fromEntries(names.map((name) => [name, options[name]!])),
    }),
    // Has no effect. It is stored so that a manifest that sets it does not differ from the class.
    ...(tieBreakerMode === 'Never' && { tieBreakerMode }),
  }

  return Object.keys(admitted).length > 0 ? admitted : undefined
}

/** Raises INVALID_ARGUMENT if a custom DRBD option is malformed, or is one that Keelson sets. */
function checkOption(name: string, value: string): void {
  const refuse = (problem: string): never => {
    throw new KeelsonError('INVALID_ARGUMENT', `replication option ${name} ${problem}`)
  }

  if (!OPTION_NAME.test(name)) refuse('must have the form options.NAME, net.NAME or disk.NAME')

  // A reserved option maps to the spec field that controls it, or to '' if no field does.
  const field = RESERVED_OPTIONS[name]
  if (field !== undefined) {
    refuse(
      field === '' ? 'is set by Keelson and cannot be overridden' : `must be set through ${field}`,
    )
  }

  if (!OPTION_VALUE.test(value)) refuse(`cannot have the value ${JSON.stringify(value)}`)
}

/** Validates a storage class spec and returns its canonical form. Raises INVALID_ARGUMENT. */
export function admitClassSpec({
  encrypted,
  replication: policy,
  vmDiskLimits,
  ...spec
}: StorageClassSpec): StorageClassSpec {
  // Parsed only to reject an invalid selector.
  parseSelector(spec.poolSelector)

  const replication = policy && admitReplication(policy)
  return {
    ...spec,
    ...(replication && { replication }),
    ...(encrypted && { encrypted }),
    ...(vmDiskLimits && admitDiskLimits(vmDiskLimits)),
    replicas: checkReplicas(spec.replicas || 1),
    pool: spec.pool === '' ? '' : checkName('pool', spec.pool),
    failureDomain: checkLabelKey(spec.failureDomain || RACK_LABEL),
  }
}

/** Below these, a guest's requests time out. */
const MIN_LIMITS: DiskLimits = { iops: 10, bytesPerSecond: 2 ** 20 }
const MAX_BYTES_PER_SECOND = 2 ** 40

/**
 * Validates the I/O limits of a class, in which 0 means unlimited. Returns the field to merge into
 * the spec, or an empty object if nothing is limited.
 */
function admitDiskLimits(limits: DiskLimits): Pick<StorageClassSpec, 'vmDiskLimits'> {
  const { bytesPerSecond: bytes, iops } = limits
  if (iops > 0 && iops < MIN_LIMITS.iops) {
    refuseField('spec.vm_disk_limits.iops', `${iops} is below the minimum of ${MIN_LIMITS.iops}`)
  }

  if (bytes > 0 && (bytes < MIN_LIMITS.bytesPerSecond || bytes > MAX_BYTES_PER_SECOND)) {
    refuseField('spec.vm_disk_limits.bytes_per_second', `${bytes} is not between 1 MiB and 1 TiB`)
  }

  return iops > 0 || bytes > 0 ? { vmDiskLimits: limits } : {}
}
