/** `keelson app verify`: validate app definitions and app manifests. */
import { findIgnoredFields, unknownFields } from '@keelson/shared/apps'
import { KeelsonError } from '@keelson/shared/errors'
import { defineVerb, restArguments } from '../../verb/index.ts'
import { readFiles, requireAppDefinition } from './files.ts'

/** `app verify`. */
export const lint = defineVerb({
  name: 'verify',
  summary: 'validate app definitions and app manifests',
  description:
    'Reports all errors with line and column. Unknown fields and fields without effect count ' +
    'as errors, although Kubernetes accepts them and reports them in a condition.',
  args: { file: restArguments('app definition files and app manifests', 'file') },
  examples: [
    'app verify bundles/apps/postgres.yaml',
    'app verify bundles/apps/postgres.yaml db.yaml',
  ],
  async run({ args: { file: names }, session }) {
    const files = await readFiles(session, names)
    const details = files.orders.flatMap((order) => {
      const { kind, schema } = requireAppDefinition(files, order)
      const found = [...unknownFields(order.spec, schema), ...findIgnoredFields(order.spec, schema)]
      return found.map((problem) => `${kind} ${order.metadata.name}: ${problem}`)
    })
    if (details.length > 0) {
      throw new KeelsonError('INVALID_ARGUMENT', `${details.length} fields have no effect`, {
        details,
      })
    }

    const subjects = [
      ...files.apps.map(({ kind }) => `app ${kind}`),
      ...files.orders.map(({ kind, metadata }) => `${kind} ${metadata.name}`),
    ]

    await session.print({
      json: { valid: subjects },
      names: subjects,
      human: () => subjects.map((subject) => `${subject} is valid\n`).join(''),
    })
  },
})
