/** Validates and normalizes the spec of a storage pool. */
import { isAbsolute, normalize } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { StoragePoolKind, StoragePoolSpec } from '@keelson/shared/model'
import { checkName, isFile } from '@keelson/shared/model'
import { type Admission, admitNamed, type NamedRequest } from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'
import { admitEncryption } from './encryption.ts'
import { admitOvercommit } from './overcommit.ts'

/**
 * The canonical spec of a new pool; its location is named after the pool by default. Raises
 * INVALID_ARGUMENT.
 */
export function admitPoolSpec(name: string, spec: StoragePoolSpec): StoragePoolSpec {
  const { kind, node, wipe } = spec
  const disks = checkDisks(spec)
  const encryption = admitEncryption(spec)
  const path = spec.path === '' && disks.length > 0 ? defaultPath(kind, name) : spec.path
  return {
    node,
    kind,
    path: isFile(kind) ? admitDirectory(path) : admitLvmOrZfsPath(kind, path),
    overcommitPercent: admitOvercommit(spec),
    ...(disks.length > 0 && { disks }),
    ...(wipe && { wipe }),
    ...(encryption && { encryption }),
  }
}

/** Validates and returns the disks of a pool's spec. Raises INVALID_ARGUMENT. */
function checkDisks({ disks = [], kind, wipe }: StoragePoolSpec): readonly string[] {
  if (isFile(kind) && disks.length > 0) {
    throw invalid(`a ${kind} pool is a directory; specify a path instead of disks`)
  }

  if (wipe && disks.length === 0) throw invalid('wipe applies only to pools created on disks')

  const duplicate = disks.find((disk, index) => disks.indexOf(disk) !== index)
  if (duplicate !== undefined) throw invalid(`disk "${duplicate}" is named twice`)

  // Allow only printable ASCII without spaces, and nothing that looks like a command-line option.
  const malformed = disks.find((disk) => !/^[!-~]+$/.test(disk) || disk.startsWith('-'))
  if (malformed !== undefined) {
    throw invalid(`${JSON.stringify(malformed)} is not a disk path or serial number`)
  }

  return disks
}

function defaultPath(kind: StoragePoolKind, name: string): string {
  return `keelson-${name}${kind === 'LVM_THIN' ? '/thin' : ''}`
}

function admitDirectory(path: string): string {
  if (!isAbsolute(path)) throw invalid(`pool path "${path}" is not absolute`)

  const normalized = normalize(path).replace(/\/+$/, '')
  if (normalized === '') throw invalid('the root directory cannot be a pool')

  if (/^\/(proc|sys|dev)(\/|$)/.test(normalized)) {
    throw invalid(`"${normalized}" is on a kernel pseudo file system and cannot hold a pool`)
  }

  return normalized
}

/** Per pool kind: a description of its path, and the minimum and maximum number of components. */
const PATH_FORMATS = {
  LVM: { words: 'the name of a volume group', parts: [1, 1] },
  LVM_THIN: { words: 'a volume group and a thin pool, such as "fast/thin"', parts: [2, 2] },
  ZFS: { words: 'a ZFS pool or a dataset in it, such as "tank/keelson"', parts: [1, 16] },
} as const

/** A path component that both LVM and ZFS accept, apart from the reserved names below. */
const PATH_COMPONENT = /^[a-zA-Z][a-zA-Z0-9_.-]{0,99}$/
const RESERVED_BY_ZFS = /^(mirror|raidz|draid|spare|log|c[0-9])/
const RESERVED_BY_LVM =
  /^(snapshot|pvmove)|_([ctv]data|[ct]meta|[cv]orig|mlog|mimage|pmspare|rimage|rmeta)/

/** Validates and returns the path of an LVM or ZFS pool, such as "fast/thin". */
function admitLvmOrZfsPath(kind: StoragePoolKind, path: string): string {
  const { parts, words: expectedFormat } =
    kind === 'LVM' || kind === 'LVM_THIN' ? PATH_FORMATS[kind] : PATH_FORMATS.ZFS

  const names = path.split('/')
  if (path === '') {
    throw invalid(`path is missing: specify ${expectedFormat}, or disks for a new pool`)
  }

  const [minDepth, maxDepth] = parts
  const hasValidDepth = names.length >= minDepth && names.length <= maxDepth
  if (!hasValidDepth || !names.every((name) => PATH_COMPONENT.test(name))) {
    throw invalid(`path "${path}" is not ${expectedFormat}`)
  }

  const [first = '', second = ''] = names
  if (kind === 'LVM_THIN' && RESERVED_BY_LVM.test(second)) {
    throw invalid(`the name "${second}" is reserved by LVM`)
  }

  if (kind.startsWith('ZFS') && RESERVED_BY_ZFS.test(first)) {
    throw invalid(`the name "${first}" starts with a prefix reserved by ZFS`)
  }

  return path
}

function invalid(problem: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', problem)
}

/** Validates a request and builds its CreatePool command. */
export function createPoolCommand(
  admission: Admission,
  actor: string,
  named: NamedRequest,
  spec: StoragePoolSpec,
): CommandOf<'CreatePool'> {
  checkName('pool', named.name)
  const validatedSpec = admitPoolSpec(named.name, spec)
  const nameAndLabels = admitNamed(named)
  return admission.plain('CreatePool', actor, {
    ...nameAndLabels,
    spec: validatedSpec,
    hasDefaultOvercommit: spec.overcommitPercent === 0,
  })
}
