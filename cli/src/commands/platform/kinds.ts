/** Translates the app kinds of `platform enable` to components of the bundle. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { type App, loadApp } from '@keelson/shared/apps'
import { type Bundle, componentsOfApp } from '@keelson/shared/bundles'
import { KeelsonError, suggestion } from '@keelson/shared/errors'
import { readText } from '../../files/index.ts'
import { BUNDLES } from '../bundle/index.ts'

/** The kinds that come with the program. */
export async function builtInApps(): Promise<App[]> {
  const directory = join(BUNDLES, 'apps')
  const files = await readdir(directory)
  return Promise.all(
    files.map(async (file) => loadApp(await readText(join(directory, file)), file)),
  )
}

/** A name is a kind or a component. Raises for one that is unknown, or that cannot be served. */
export async function componentsNamed(
  bundle: Bundle,
  names: readonly string[],
  note: (line: string) => void,
): Promise<string[]> {
  const apps = names.every((name) => bundle.components.has(name)) ? [] : await builtInApps()

  return names.flatMap((name) => {
    if (bundle.components.has(name)) return name

    if (Object.hasOwn(bundle.unsupported, name)) {
      throw new KeelsonError('FAILED_PRECONDITION', `this installation cannot run ${name}`, {
        details: [bundle.unsupported[name]!],
      })
    }

    const app = apps.find(({ kind }) => kind === name)
    if (!app) {
      const known = [...apps.map(({ kind }) => kind), ...bundle.components.keys()]
      const message = `"${name}" is not a component or an app kind${suggestion(name, known)}`
      throw new KeelsonError('INVALID_ARGUMENT', message)
    }

    const { components } = componentsOfApp(bundle, app)
    note(`${name} needs ${components.join(', ') || 'no operator'}`)
    return components
  })
}
