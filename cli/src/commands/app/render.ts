/** `keelson app render`: print the Kubernetes objects that an app generates. */
import type { App } from '@keelson/shared/apps'
import { toYaml } from '../../output/index.ts'
import { argument, defineVerb, optionalArgument } from '../../verb/index.ts'
import { type AppInstanceManifest, readFiles, requireAppDefinition } from './files.ts'

/** `app render`. */
export const render = defineVerb({
  name: 'render',
  summary: 'print the Kubernetes objects that an app generates',
  description:
    'Renders the example in the definition, or the given manifest. Nothing is applied, and ' +
    'passwords are placeholders. Comments mark objects that wait for an operator.',
  args: {
    file: argument('app definition file', 'file'),
    order: optionalArgument('app manifest (default: the example in the definition)', 'file'),
  },
  examples: [
    'app render bundles/apps/postgres.yaml',
    'app render bundles/apps/postgres.yaml db.yaml',
  ],
  async run({ args: { file, order }, session }) {
    const files = await readFiles(session, order === undefined ? [file] : [file, order])
    const wanted = files.orders.length > 0 ? files.orders : files.apps.map(exampleOf)
    const made = wanted.map((one) => {
      const { name, namespace = 'default' } = one.metadata
      const instance = { name, namespace, spec: one.spec ?? {}, live: {}, passwords: {} }
      return requireAppDefinition(files, one).render(instance)
    })

    const objects = made.flatMap((one) => [...one.objects.values()])
    const waiting = made.flatMap((one) => [...one.waiting])
    const texts = await Promise.all(objects.map(toYaml))
    await session.print({
      json: { objects, waiting: Object.fromEntries(waiting) },
      names: objects.map(({ kind, metadata }) => `${kind}/${metadata.name}`),
      human: () =>
        [...texts, ...waiting.map(([id, what]) => `# ${id} waits for ${what}\n`)].join('---\n'),
    })
  },
})

function exampleOf({ example, kind }: App): AppInstanceManifest {
  return { kind, metadata: { name: 'example' }, spec: example }
}
