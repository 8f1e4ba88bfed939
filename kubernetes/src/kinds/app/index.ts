/**
 * Loads the definitions of managed apps, and gives each a Kubernetes kind and a controller. Each is
 * a file in `bundles/apps`; none has code of its own.
 */
import { readdir, readFile } from 'node:fs/promises'
import { loadApp, type App as ManagedApp } from '@keelson/shared/apps'
import { decodeText } from '@keelson/shared/text'
import {
  appDefinition,
  appKind,
  type GroupKindModule,
  readyPath,
  type Schema,
} from '../apps-group/index.ts'
import { createAppController } from './controller.ts'
import { createAppReporter } from './report.ts'

export { createCustomAppController, MANAGED_APPS } from './custom-apps.ts'
export { watchPendingAddresses } from './load-balancers.ts'
export { APP_POLICIES } from './policies.ts'
export { cachedRequest, discoverKinds } from './request-cache.ts'
export { createAppRestoreController } from './restore.ts'

/** The apps whose files are in a directory. Raises INVALID_ARGUMENT for one with mistakes. */
export async function readApps(directory: URL): Promise<readonly ManagedApp[]> {
  const files = (await readdir(directory)).filter((file) => file.endsWith('.yaml')).sort()
  const texts = await Promise.all(files.map((file) => readFile(new URL(file, directory))))
  return texts.map((text, index) => loadApp(decodeText(text, files[index]!), files[index]!))
}

/** The kind of an app, with its controller. */
export function managedApp(app: ManagedApp): GroupKindModule {
  const { description, kind, plural, schema, shortNames } = app
  const { default: whole, properties, 'x-kubernetes-validations': rules } = schema
  const names = (what: string): Schema => ({
    type: 'array',
    items: { type: 'string' },
    description: `Names of ${what}.`,
  })

  return {
    definition: appDefinition({
      description,
      shortNames,
      kind: appKind(kind, plural),
      columns: [
        { name: 'Ready', type: 'string', jsonPath: readyPath('status') },
        { name: 'Progress', type: 'string', jsonPath: '.status.progress' },
        { name: 'Version', type: 'string', jsonPath: '.status.version' },
        { name: 'Storage', type: 'string', jsonPath: '.status.storage' },
        { name: 'Last backup', type: 'date', jsonPath: '.status.lastBackup' },
      ],
      spec: properties as Readonly<Record<string, Schema>>,
      specRules: {
        default: whole,
        ...(rules !== undefined && { 'x-kubernetes-validations': rules }),
      },
      status: {
        progress: { type: 'string', description: 'Progress of the app.' },
        version: { type: 'string', description: 'Running version.' },
        storage: { type: 'string', description: 'Requested storage.' },
        lastBackup: {
          type: 'string',
          format: 'date-time',
          description: 'Completion time of the last successful backup.',
        },
        backupAwaitedSince: {
          type: 'string',
          format: 'date-time',
          description: 'Since when the app has waited for its first backup.',
        },
        archive: { type: 'string', description: 'Directory of the backups in their bucket.' },
        recoverableSince: {
          type: 'string',
          format: 'date-time',
          description: 'Earliest time to which the archive can be restored.',
        },
        neededBy: {
          type: 'string',
          description: 'Workloads that keep their data in the app, and prevent its deletion.',
        },
        secrets: names("Secrets with the app's credentials"),
        services: names('Services that expose the app'),
        objects: {
          type: 'array',
          description: 'Objects generated for the app.',
          items: {
            type: 'object',
            properties: {
              id: { type: 'string', description: 'ID of the object in the app definition.' },
              apiVersion: { type: 'string', description: 'Group and version.' },
              kind: { type: 'string', description: 'Kind of the object.' },
              name: { type: 'string', description: 'Name of the object.' },
              hash: { type: 'string', description: 'Hash of the generated object.' },
            },
          },
        },
      },
    }),
    controllers(world) {
      const reporter = createAppReporter(kind, world)
      return [createAppController(app, world, reporter), reporter]
    },
  }
}
