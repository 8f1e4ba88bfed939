/** `keelson app export`: print the Kubernetes manifest that installs an app definition. */
import { loadApp } from '@keelson/shared/apps'
import { toYaml } from '../../output/index.ts'
import { argument, defineVerb } from '../../verb/index.ts'
import { readAppText } from './files.ts'

/** `app export`. */
export const manifest = defineVerb({
  name: 'export',
  summary: 'print the Kubernetes manifest that installs an app definition',
  description: 'Apply the output with kubectl, and again whenever the definition changes.',
  args: { file: argument('app definition file', 'file') },
  examples: ['app export cache.yaml | kubectl apply -f -'],
  async run({ args: { file: name }, session }) {
    const file = await readAppText(session, name)
    const { plural } = loadApp(file, name)
    const object = {
      apiVersion: 'keelson.io/v1alpha1',
      kind: 'ManagedApp',
      metadata: { name: plural },
      spec: { file },
    }

    const text = await toYaml(object)
    await session.print({ json: object, names: [`managedapp/${plural}`], human: () => text })
  },
})
