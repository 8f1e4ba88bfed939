/** Validates volume requests and builds their commands. */
import { checkLabels, checkScopedName, type VolumeSpec } from '@keelson/shared/model'
import {
  type Admission,
  admitNamed,
  admitOwner,
  type CommandFields,
  type NamedRequest,
  type OwnedRequest,
} from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import { refuseImageCacheName } from '../image-copy/index.ts'
import { admitVolumeSpec, checkReplicas, checkSize } from '../replica/admit.ts'

/** The longest dual-primary period. A live migration that takes longer will not finish. */
const MAXIMUM_SHARED_MS = 3_600_000

/** Validates a request and builds its CreateVolume command. */
export function createVolumeCommand(
  admission: Admission,
  actor: string,
  named: NamedRequest & OwnedRequest,
  spec: VolumeSpec,
): CommandOf<'CreateVolume'> {
  refuseImageCacheName(checkScopedName('volume', named.name))

  const nameAndLabels = admitNamed(named)
  const owner = admitOwner(named)
  const validatedFields = { ...nameAndLabels, ...owner, spec: admitVolumeSpec(spec) }
  return admission.plain('CreateVolume', actor, validatedFields)
}

/** Validates a request and builds its ResizeVolume command. */
export function resizeVolumeCommand(
  admission: Admission,
  actor: string,
  request: CommandFields<'ResizeVolume'>,
): CommandOf<'ResizeVolume'> {
  const sizeBytes = checkSize(request.sizeBytes)
  return admission.plain('ResizeVolume', actor, { ...request, sizeBytes })
}

/** Validates a request and builds its CloneVolume command. */
export function cloneVolumeCommand(
  admission: Admission,
  actor: string,
  request: Omit<CommandFields<'CloneVolume'>, 'snapshotUid'>,
): CommandOf<'CloneVolume'> {
  refuseImageCacheName(checkScopedName('volume', request.name))
  checkLabels(request.labels)

  // `admitOwner` returns the validated tenant and owning Kubernetes object, if any. The default
  // keeps the request's unvalidated `kubernetes` field out of the command.
  const owner = { kubernetes: undefined, ...admitOwner(request) }
  const usesSourceSize = request.sizeBytes === 0
  const sizeBytes = usesSourceSize ? 0 : checkSize(request.sizeBytes)

  // A clone is copied from a temporary snapshot, which needs a UID of its own.
  const snapshotUid = admission.uuid()
  const validatedFields = { ...request, ...owner, sizeBytes, snapshotUid }
  return admission.plain('CloneVolume', actor, validatedFields)
}

/** Validates a request and builds its AdoptVolume command. */
export function adoptVolumeCommand(
  admission: Admission,
  actor: string,
  request: Omit<CommandFields<'AdoptVolume'>, 'snapshotUid'>,
): CommandOf<'AdoptVolume'> {
  const { copy, dryRun = false, name, replicas, storageClass } = request
  refuseImageCacheName(checkScopedName('volume', name))

  return admission.plain('AdoptVolume', actor, {
    name,
    copy: { ...copy, sizeBytes: checkSize(copy.sizeBytes) },
    storageClass,
    replicas: checkReplicas(replicas),
    snapshotUid: admission.uuid(),
    dryRun,
    ...admitOwner(request),
  })
}

/** Returns the dual-primary period, or raises INVALID_ARGUMENT if it is too long. */
export function checkDualPrimaryMs(sharedMs: number): number {
  if (sharedMs <= MAXIMUM_SHARED_MS) return sharedMs

  refuseInvalid(`shared_ms ${sharedMs} exceeds the dual-primary time limit of ${MAXIMUM_SHARED_MS}`)
}
