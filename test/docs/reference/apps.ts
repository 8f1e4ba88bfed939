/** The managed app reference, from the app definitions. */
import { type App, type AppSchema, loadApp } from '@keelson/shared/apps'
import { stringify } from 'yaml'
import { findFiles, readText } from '../markdown.ts'
import { code, escapeText, fenced, type Page, table } from './page.ts'

/** An index, and one page per app. */
export function appPages(): Page[] {
  const apps = findFiles('bundles/apps/*.yaml').map((source) => ({
    source,
    app: loadApp(readText(source), source),
  }))

  const index: Page = {
    path: 'apps/README.md',
    title: 'Managed app reference',
    source: 'bundles/apps',
    blocks: [
      'See [managed apps](../../how-to/kubernetes/apps.md) for how to create an app, and the [test status](../test-status.md) for which operators are tested.',
      table(
        ['Kind', 'Description', 'Test status'],
        apps.map(({ app }) => [
          `[${app.kind}](${fileOf(app)})`,
          escapeText(app.description),
          app.testStatus,
        ]),
      ),
    ],
  }

  return [index, ...apps.map(({ app, source }) => appPage(app, source))]
}

function fileOf(app: App): string {
  return `${app.kind.toLowerCase()}.md`
}

function appPage(app: App, source: string): Page {
  const manifest = {
    apiVersion: 'apps.cozystack.io/v1alpha1',
    kind: app.kind,
    metadata: { name: 'example', namespace: 'tenant-shop' },
    spec: app.example,
  }

  return {
    path: `apps/${fileOf(app)}`,
    title: app.kind,
    source,
    blocks: [
      escapeText(app.description),
      '## Fields',
      table(['Field', 'Type', 'Default', 'Description'], fieldRows('spec', app.schema)),
      '## Example',
      fenced('yaml', stringify(manifest)),
    ],
  }
}

function fieldRows(path: string, schema: AppSchema): string[][] {
  if (schema.items) return fieldRows(`${path}[]`, schema.items)
  if (schema.additionalProperties) return fieldRows(`${path}.<name>`, schema.additionalProperties)
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => [
    [
      code(`${path}.${name}`),
      typeOf(field) + (schema.required?.includes(name) ? ', required' : ''),
      field.default === undefined ? '' : code(JSON.stringify(field.default)),
      escapeText(field.description ?? ''),
    ],
    ...fieldRows(`${path}.${name}`, field),
  ])
}

function typeOf(schema: AppSchema): string {
  if (Array.isArray(schema.enum)) {
    return schema.enum.map((value) => code(`${value}` || '""')).join(', ')
  }

  if (schema.items) return `list of ${typeOf(schema.items)}`
  if (schema.additionalProperties) return `map of ${typeOf(schema.additionalProperties)}`
  if (schema['x-kubernetes-int-or-string']) return 'integer or string'

  const minimum = schema.minimum === undefined ? '' : `, at least ${schema.minimum}`
  const maximum = schema.maximum === undefined ? '' : `, at most ${schema.maximum}`
  return `${schema.type ?? 'any'}${minimum}${maximum}`
}
