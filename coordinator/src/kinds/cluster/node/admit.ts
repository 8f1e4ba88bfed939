/** Validates a node's enrollment request. */
import { checkLabels, checkName } from '@keelson/shared/model'
import type { Admission, CommandFields } from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'

/** Builds the command. Raises INVALID_ARGUMENT for an invalid node name or label. */
export function enrollNodeCommand(
  admission: Admission,
  request: CommandFields<'EnrollNode'>,
): CommandOf<'EnrollNode'> {
  checkName('node', request.node)
  checkLabels(request.labels)
  return admission.plain('EnrollNode', `node/${request.node}`, request)
}
