/** Reads app definition files and the manifests of app instances. */
import { resolve } from 'node:path'
import { type App, loadApp } from '@keelson/shared/apps'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { readText } from '../../files/index.ts'
import type { Session } from '../../verb/index.ts'

/** The Kubernetes manifest of one app instance. */
export interface AppInstanceManifest {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string }
  readonly spec?: Readonly<Record<string, unknown>>
}

/** The definitions and manifests in a set of files. */
export interface AppFiles {
  readonly apps: readonly App[]
  readonly orders: readonly AppInstanceManifest[]
}

/** The text of a file that is an app. */
export function readAppText({ terminal }: Session, name: string): Promise<string> {
  return readText(resolve(terminal.directory, name), name)
}

/** Reads files; raises INVALID_ARGUMENT with the mistakes of all of them. */
export async function readFiles(session: Session, names: readonly string[]): Promise<AppFiles> {
  const { parseAllDocuments } = await import('yaml')
  const apps: App[] = []
  const orders: AppInstanceManifest[] = []
  const errors: KeelsonError[] = []
  for (const name of names) {
    const text = await readAppText(session, name)
    // An app says what it becomes; only orders have an apiVersion.
    if (/^apiVersion:/m.test(text) && !/^objects:/m.test(text)) {
      for (const document of parseAllDocuments(text)) {
        orders.push(document.toJS() as AppInstanceManifest)
      }

      continue
    }

    try {
      apps.push(loadApp(text, name))
    } catch (error) {
      errors.push(KeelsonError.from(error))
    }
  }

  const [first] = errors
  if (!first) return { apps, orders }
  throw new KeelsonError('INVALID_ARGUMENT', errors.map(errorChain).join('; '), {
    details: errors.flatMap(({ details }) => details),
  })
}

/** The app that a manifest orders; INVALID_ARGUMENT if it is not among the files. */
export function requireAppDefinition({ apps }: AppFiles, { kind }: AppInstanceManifest): App {
  const found = apps.find((app) => app.kind === kind)
  if (found) return found
  throw new KeelsonError('INVALID_ARGUMENT', `none of the files defines app ${kind}`, {
    details: ['also pass its definition file, such as bundles/apps/postgres.yaml'],
  })
}
