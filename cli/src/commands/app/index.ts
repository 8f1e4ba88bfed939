/** `keelson app`: inspect running managed apps, and check app definitions before applying them. */
import type { VerbGroup } from '../../verb/index.ts'
import { lint } from './lint.ts'
import { manifest } from './manifest.ts'
import { render } from './render.ts'
import { list, show } from './running.ts'
import { test } from './test.ts'

/** The noun. */
export const app: VerbGroup = {
  name: 'app',
  summary: 'inspect managed apps such as databases, and develop app definitions',
  verbs: [list, show, lint, render, test, manifest],
}
