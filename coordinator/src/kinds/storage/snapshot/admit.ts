/** Validates snapshot requests and builds their commands. */
import {
  checkLabels,
  checkName,
  checkScopedName,
  isHidden,
  localName,
  MAX_ITEMS,
} from '@keelson/shared/model'
import {
  type Admission,
  admitNamed,
  admitOwner,
  type CommandFields,
  type NamedRequest,
} from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import { refuseImageCacheName } from '../image-copy/index.ts'
import { checkSize } from '../replica/admit.ts'

const MAX_GROUP_SIZE = MAX_ITEMS.CreateSnapshotGroupRequest.volumes

/** Validates a request and builds its CreateSnapshot command. */
export function createSnapshotCommand(
  admission: Admission,
  actor: string,
  named: NamedRequest,
  volume: string,
): CommandOf<'CreateSnapshot'> {
  checkSnapshotName(named.name)
  return admission.plain('CreateSnapshot', actor, { ...admitNamed(named), volume })
}

/**
 * Validates a request to snapshot several volumes at the same point in time, and builds its
 * command, with a new UID for each volume's snapshot.
 */
export function createSnapshotGroupCommand(
  admission: Admission,
  actor: string,
  named: NamedRequest,
  volumes: readonly string[],
): CommandOf<'CreateSnapshotGroup'> {
  checkGroup(named.name, volumes)

  const snapshotUids = volumes.map(() => admission.uuid())
  const nameAndLabels = admitNamed(named)
  const validatedFields = { ...nameAndLabels, volumes, uids: snapshotUids }
  return admission.plain('CreateSnapshotGroup', actor, validatedFields)
}

/** Validates a request and builds its RestoreSnapshot command. */
export function restoreSnapshotCommand(
  admission: Admission,
  actor: string,
  request: CommandFields<'RestoreSnapshot'>,
): CommandOf<'RestoreSnapshot'> {
  refuseImageCacheName(checkScopedName('volume', request.volume))
  checkLabels(request.labels)

  // `admitOwner` returns the validated tenant and owning Kubernetes object, if any. The default
  // keeps the request's unvalidated `kubernetes` field out of the command.
  const owner = { kubernetes: undefined, ...admitOwner(request) }
  const usesSnapshotSize = request.sizeBytes === 0
  const sizeBytes = usesSnapshotSize ? 0 : checkSize(request.sizeBytes)

  const validatedFields = { ...request, ...owner, sizeBytes }
  return admission.plain('RestoreSnapshot', actor, validatedFields)
}

function checkSnapshotName(name: string): void {
  checkScopedName('snapshot', name)
  if (isHidden(localName(name))) refuseInvalid(`snapshot name "${name}" is reserved for clones`)
}

/** Validates a group's volumes and their snapshot names, GROUP-VOLUME. Raises INVALID_ARGUMENT. */
function checkGroup(name: string, volumes: readonly string[]): void {
  checkName('group', name)

  if (volumes.length < 2 || volumes.length > MAX_GROUP_SIZE) {
    refuseInvalid(
      `volumes: a snapshot group needs 2 to ${MAX_GROUP_SIZE} volumes, got ${volumes.length}`,
    )
  }

  for (const [index, volume] of volumes.entries()) {
    checkSnapshotName(`${name}-${localName(volume)}`)
    if (volumes.indexOf(volume) !== index) refuseInvalid(`volumes: "${volume}" is named twice`)
  }
}
