/** `keelson app`: manage apps, and check app definitions before applying them. */
import { defineGroup, type VerbGroup } from '../../verb/index.ts'
import { create, remove, update } from './change.ts'
import { credentials } from './credentials.ts'
import { lint } from './lint.ts'
import { manifest } from './manifest.ts'
import { render } from './render.ts'
import { list, show } from './running.ts'
import { test } from './test.ts'
import { wait } from './wait.ts'

export { qualifiedAppName } from './kind.ts'
export { waitUntilReady } from './wait.ts'

export const app: VerbGroup = {
  name: 'app',
  summary: 'manage apps such as databases, and their definitions',
  verbs: [
    create,
    list,
    show,
    wait,
    defineGroup('credentials', "show an app's endpoints, users and passwords", [credentials]),
    update,
    remove,
    lint,
    render,
    test,
    manifest,
  ],
}
