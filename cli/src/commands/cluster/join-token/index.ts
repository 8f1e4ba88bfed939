/** `keelson cluster join-token`: manage the tokens with which nodes enroll. */
import type { VerbGroup } from '../../../verb/index.ts'
import { create } from './create.ts'
import { remove } from './delete.ts'
import { list } from './list.ts'

export const joinToken: VerbGroup = {
  name: 'join-token',
  summary: 'manage join tokens for enrolling nodes',
  verbs: [create, list, remove],
}
