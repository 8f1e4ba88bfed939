/**
 * `keelson bundle list` and `show`: print the available bundles (sets of platform Helm charts),
 * with their components and settings.
 */
import type { Bundle, Component } from '@keelson/shared/bundles'
import { type Column, describe, renderTable } from '../../output/index.ts'
import { argument, defineVerb } from '../../verb/index.ts'
import { BUNDLE_NAMES, readBundle } from './options.ts'

const BUNDLES: readonly Column<Bundle>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'COMPONENTS', cell: ({ components }) => String(components.size) },
  { title: 'DESCRIPTION', cell: ({ description }) => description },
]

const COMPONENTS: readonly Column<Component>[] = [
  { title: 'COMPONENT', cell: ({ name }) => name },
  { title: 'VERSION', cell: ({ version }) => version },
  { title: 'OPTIONAL', cell: ({ optional }) => (optional ? 'yes' : '') },
  { title: 'AFTER', cell: ({ dependsOn }) => dependsOn.join(', ') },
  { title: 'ADDRESS', cell: ({ address }) => address, wide: true },
  { title: 'CHART', cell: ({ chart }) => chart, wide: true },
  { title: 'NAMESPACE', cell: ({ namespace }) => namespace, wide: true },
]

/** `bundle list`. */
export const list = defineVerb({
  name: 'list',
  aliases: ['ls'],
  summary: 'list available bundles',
  examples: ['bundle list'],
  async run({ session }) {
    const bundles = await Promise.all(BUNDLE_NAMES.map((name) => readBundle(session, name)))
    await session.print({
      json: { items: bundles.map(jsonOf) },
      names: bundles.map(({ name }) => `bundle/${name}`),
      human: (style) => renderTable(BUNDLES, bundles, style),
    })
  },
})

/** `bundle show`. */
export const show = defineVerb({
  name: 'show',
  summary: "show a bundle's components and settings",
  args: { bundle: argument('bundle name or bundle file', 'file') },
  examples: ['bundle show paas-full', 'bundle show paas-full -o wide'],
  async run({ args, session }) {
    const bundle = await readBundle(session, args.bundle)
    await session.print({
      json: jsonOf(bundle),
      names: [`bundle/${bundle.name}`],
      human({ paint, wide }) {
        const description = describe(paint, wide)
        description.line(bundle.description)
        description.section('Settings (--set key=value):', (inner) =>
          inner.fields(
            Object.entries(bundle.settings).map(([name, setting]) => [
              name,
              `${setting.description} ${
                setting.default === undefined
                  ? 'Needed.'
                  : setting.default && `(${setting.default})`
              }`.trim(),
            ]),
          ),
        )
        description.table(COMPONENTS, [...bundle.components.values()])
        return description.text()
      },
    })
  },
})

function jsonOf({ components, description, name, needs, settings }: Bundle): object {
  const shown = [...components.values()].map(
    ({ isWanted: _, objects: __, values: ___, patches: ____, ...component }) => component,
  )

  return { name, description, needs, settings, components: shown }
}
