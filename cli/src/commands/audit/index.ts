/** `keelson audit`: read the audit log. */
import type { VerbGroup } from '../../verb/index.ts'
import { list } from './list.ts'

export const audit: VerbGroup = {
  name: 'audit',
  summary: 'show the audit log',
  verbs: [list],
}
