import { operationCodec } from '@keelson/shared/codec'
import type { Operation } from '@keelson/shared/model'
import { matchesSubject } from '../common/ids.ts'
import { defineResource } from '../kind.ts'

/** Operations in the API. */
export const operations = defineResource({
  message: 'Operation',
  kind: 'operation',
  noun: 'operation',
  codec: operationCodec,
  selects: ({ subject = '' }) =>
    subject === '' ? undefined : (operation) => isAbout(operation, subject),
  newestFirst: true,
})

function isAbout({ meta, subject }: Operation, filter: string): boolean {
  // Pools and disks have a node where other subjects have a tenant.
  const hasNode = meta.tenant === undefined && subject.split('/').length > 2
  return hasNode ? subject === filter : matchesSubject(filter, subject, meta.tenant)
}
