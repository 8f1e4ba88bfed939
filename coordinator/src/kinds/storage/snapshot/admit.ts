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

/** The command for a consistent snapshot of several volumes. */
export function createSnapshotGroupCommand(
  admission: Admission,
  actor: string,
  named: NamedRequest,
  volumes: readonly string[],
): CommandOf<'CreateSnapshotGroup'> {
  const uids = checkGroup(named.name, volumes).map(() => admission.uuid())
  const group = { ...admitNamed(named), volumes, uids }
  return admission.plain('CreateSnapshotGroup', actor, group)
}

/** Validates a request and builds its RestoreSnapshot command. */
export function restoreSnapshotCommand(
  admission: Admission,
  actor: string,
  request: CommandFields<'RestoreSnapshot'>,
): CommandOf<'RestoreSnapshot'> {
  refuseImageCacheName(checkScopedName('volume', request.volume))
  checkLabels(request.labels)

  // The request's raw `kubernetes` field is overwritten, even if validation returns none.
  const owner = { kubernetes: undefined, ...admitOwner(request) }
  const sizeBytes = request.sizeBytes === 0 ? 0 : checkSize(request.sizeBytes)
  return admission.plain('RestoreSnapshot', actor, { ...request, ...owner, sizeBytes })
}

function checkSnapshotName(name: string): void {
  checkScopedName('snapshot', name)
  if (isHidden(localName(name))) refuseInvalid(`snapshot name "${name}" is reserved for clones`)
}

/** Validates a group's volumes and their snapshot names, GROUP-VOLUME. Raises INVALID_ARGUMENT. */
function checkGroup(name: string, volumes: readonly string[]): readonly string[] {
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

  return volumes
}
