/** Defines the API resource for operations. */
import { operationCodec } from '@keelson/shared/codec'
import { isHidden, isImageCopy, type Operation, subjectName } from '@keelson/shared/model'
import { matchesSubject } from '../../common/ids.ts'
import { defineResource } from '../../kind.ts'

/** Operations in the API. */
export const operations = defineResource({
  message: 'Operation',
  kind: 'operation',
  codec: operationCodec,
  convergence: { unchecked: 'the operation runner times each wait, and marks it as stalled' },
  selects: ({ subject = '' }) =>
    subject === '' ? undefined : (operation) => isAbout(operation, subject),
  // A leader older than 0.4.0 does not clear `waiting` when it ends an operation.
  present(operation) {
    const { waiting, ...ended } = operation
    return waiting && operation.phase !== 'Running' ? ended : operation
  },
  isInternal(operation) {
    const name = subjectName(operation)
    if (operation.subject.startsWith('snapshot/')) return isHidden(name)
    return operation.subject.startsWith('volume/') && isImageCopy(name)
  },
  derived: ['waiting'],
  newestFirst: true,
})

/** Whether the operation's subject, such as "volume/data", matches the filter of a list request. */
function isAbout({ meta, subject }: Operation, filter: string): boolean {
  // A subject with three segments is normally "KIND/TENANT/NAME". For a pool or disk, which has no
  // tenant, it is "KIND/NODE/NAME", and must match exactly.
  const hasNode = meta.tenant === undefined && subject.split('/').length > 2
  return hasNode ? subject === filter : matchesSubject(filter, subject, meta.tenant)
}
