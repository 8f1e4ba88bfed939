/** `keelson profile`: define hardware profiles, check nodes against them and apply them. */
import { defineNoun } from '../../noun/index.ts'
import { apply } from './apply.ts'
import { create, update } from './create.ts'
import { explain } from './explain.ts'
import { profileKind } from './kind.ts'
import { lint } from './lint.ts'
import { list } from './list.ts'
import { show } from './show.ts'
import { test } from './test.ts'

export const profile = defineNoun(
  'manage hardware profiles',
  {
    resource: 'HardwareProfile',
    kind: profileKind,
    title: 'hardware profiles',
    example: 'rack-a',
    remove: { summary: 'delete an unused hardware profile' },
    manifest: { spec: 'as-written' },
  },
  [list, show, explain, apply, lint, test, create, update],
)
