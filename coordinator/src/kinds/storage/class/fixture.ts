/** Storage class commands for tests that bypass the API. */
import { checkName, type StorageClassSpec } from '@keelson/shared/model'
import { type Admission, admitNamed, type NamedRequest } from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'
import { admitClassSpec } from './admit.ts'

/** Validates a request and builds its CreateClass command. */
export function createClassCommand(
  admission: Admission,
  actor: string,
  named: NamedRequest,
  spec: StorageClassSpec,
): CommandOf<'CreateClass'> {
  checkName('class', named.name)
  return admission.plain('CreateClass', actor, { ...admitNamed(named), spec: admitClassSpec(spec) })
}
