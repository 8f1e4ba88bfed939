/** `keelson app test`: validate the objects that apps generate against their operators' CRDs. */
import { readdir, readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { type App, createCrdValidator, type Definition } from '@keelson/shared/apps'
import { KeelsonError } from '@keelson/shared/errors'
import { decodeText } from '@keelson/shared/text'
import { defineVerb, restArguments, text } from '../../verb/index.ts'
import { readFiles } from './files.ts'

/** `app test`. */
export const test = defineVerb({
  name: 'test',
  summary: "validate the objects that apps generate against their operators' CRDs",
  description:
    'Renders each app twice: from its example and with an empty spec. Kinds without a CRD in ' +
    'the directory are not checked.',
  args: { file: restArguments('app definition files', 'file') },
  flags: {
    definitions: text('directory', 'CustomResourceDefinitions of operators, as YAML', {
      complete: 'file',
    }),
  },
  examples: ['app test cache.yaml', 'app test cache.yaml --definitions operator/crds'],
  async run({ args: { file }, flags: { definitions }, session }) {
    const { apps } = await readFiles(session, file)
    const directory = definitions && resolve(session.terminal.directory, definitions)
    const judge = createCrdValidator(directory ? await readDefinitions(directory) : [])
    const details = apps.flatMap((app) =>
      [app.example, {}].flatMap((spec) =>
        objectsOf(app, spec).flatMap((object) =>
          judge(object).map((problem) => `${app.kind}: ${object.kind} ${problem}`),
        ),
      ),
    )
    if (details.length > 0) {
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        `${details.length} errors in the generated objects`,
        {
          details: [...new Set(details)],
        },
      )
    }

    const lines = apps.map((app) => {
      const count = objectsOf(app, app.example).length
      return `app ${app.kind} generates ${count} objects from its example\n`
    })

    await session.print({
      json: { valid: apps.map(({ kind }) => kind) },
      names: apps.map(({ kind }) => kind),
      human: () => lines.join(''),
    })
  },
})

function objectsOf(app: App, spec: App['example']) {
  const instance = { name: 'example', namespace: 'default', spec, live: {}, passwords: {} }
  return [...app.render(instance).objects.values()]
}

async function readDefinitions(directory: string): Promise<readonly Definition[]> {
  const { parseAllDocuments } = await import('yaml')
  const files = await readdir(directory, { recursive: true })

  // Some have a thousand fields: they are longer than what people write.
  const texts = await Promise.all(
    files
      .filter((name) => /\.ya?ml$/.test(name))
      .map(async (name) => decodeText(await readFile(join(directory, name)), name)),
  )

  return texts
    .flatMap((content) => parseAllDocuments(content).map((one) => one.toJS()))
    .filter((one) => one?.kind === 'CustomResourceDefinition')
}
