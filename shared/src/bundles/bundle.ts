/** Loads a bundle file: the components of a platform, with their Helm charts and values. */
import { Environment } from '@marcbachmann/cel-js'
import {
  createTemplates,
  parseYamlFile,
  type RenderTemplate,
  type Scope,
  type YamlDiagnostic,
  type YamlPath,
} from '../apps/index.ts'
import { KeelsonError, suggestion } from '../errors/index.ts'

/** Something that a bundle installs: a chart of helm. */
export interface Component {
  readonly name: string
  /** What helm calls it. */
  readonly release: string
  /** Name of the chart, or its folder if the address is a git repository. */
  readonly chart: string
  /** Version of the chart, or tag of the repository. */
  readonly version: string
  /** Begins with "https:" or "oci:"; one that ends with ".git" is a repository of git. */
  readonly address: string
  /** Setting that names the user's own OCI registry, which replaces `address`. */
  readonly registry?: string
  /** Files of a Git chart that Flux must not see, relative to the chart. */
  readonly ignore: readonly string[]
  readonly namespace: string
  /** Those that must work before; all are in the bundle. */
  readonly dependsOn: readonly string[]
  /** The API groups that it provides; a cluster that serves them already has the component. */
  readonly apis: readonly string[]
  /** Whether Flux cannot run without it. */
  readonly first: boolean
  /** Whether it connects pods: a cluster has one network, and loses its pods with it. */
  readonly network: boolean
  /** Whether it is left out unless asked for. */
  readonly optional: boolean
  /** Whether its pods have full privileges on their node. */
  readonly privileged: boolean
  /** Whether it holds data, so that Flux must never uninstall it or adopt another installation. */
  readonly stateful: boolean
  /** Settings that its templates look at. */
  readonly asks: readonly string[]
  /** Whether it belongs to what was chosen, from `settings` and `chosen`. */
  readonly isWanted: (scope: Scope) => boolean
  /** What the chart is given. */
  readonly values: RenderTemplate
  /** Objects that are there before the chart. */
  readonly objects: RenderTemplate
  /** Kustomize patches for the chart's output. Their templates also see the final `values`. */
  readonly patches: RenderTemplate
}

/** A question that a bundle asks. */
export interface Setting {
  readonly description: string
  /** Without one it has to be answered. */
  readonly default?: string
  /** Regular expression that a non-empty value must match in full. */
  readonly pattern?: string
}

/** A platform that can be installed. */
export interface Bundle {
  readonly name: string
  readonly description: string
  /** Oldest versions of what it runs on, such as `kubernetes`. */
  readonly needs: Readonly<Record<string, string>>
  readonly settings: Readonly<Record<string, Setting>>
  /** The kinds that its components cannot serve, each with what to use instead. */
  readonly unsupported: Readonly<Record<string, string>>
  /** In the order of the file. */
  readonly components: ReadonlyMap<string, Component>
}

type Source = Readonly<Record<string, unknown>>

const KEYS = ['description', 'needs', 'settings', 'components', 'from', 'unsupported']
const REQUIRED = ['chart', 'version', 'address', 'namespace']
const OPTIONAL = [
  'release',
  'dependsOn',
  'apis',
  'first',
  'network',
  'optional',
  'privileged',
  'stateful',
  'registry',
  'ignore',
  'when',
]

const PART_KEYS = [...REQUIRED, ...OPTIONAL, 'values', 'objects', 'patches']
const TYPES = { settings: 'map<string, string>', chosen: 'list<string>' } as const
const PATCH_TYPES = { ...TYPES, values: 'map<string, dyn>' } as const

/**
 * Reads a bundle; `read` gives the text of one by its name. Raises INVALID_ARGUMENT with the place
 * of each mistake.
 */
export function loadBundle(name: string, read: (name: string) => string): Bundle {
  const file = parseYamlFile(read(name), `${name}.yaml`)
  const { known, source } = wholeOf(file.content, read, [name])
  const mistakes: YamlDiagnostic[] = unknownKeys(file.content, KEYS, [])
  for (const [name, part] of Object.entries(source.components)) {
    const path = ['components', name]
    mistakes.push(...unknownKeys(part, PART_KEYS, path))

    for (const key of REQUIRED) {
      if (typeof part[key] !== 'string' && !(key === 'address' && part.registry)) {
        mistakes.push({ path, message: `"${key}" is missing` })
      }
    }

    for (const other of listOf(part.dependsOn)) {
      if (!known.has(other)) {
        mistakes.push({
          path: [...path, 'dependsOn'],
          message: `"${other}" is not a component${suggestion(other, [...known])}`,
        })
      }
    }
  }

  file.refuse(mistakes)

  const options = { homogeneousAggregateLiterals: false } as const
  const untyped = new Environment({ ...options, unlistedVariablesAreDyn: true })
  const templates = createTemplates(new Environment(options), untyped)
  const components = new Map(
    Object.entries(source.components).map(([name, part]) => {
      const path = ['components', name]
      const when = templates.expression(String(part.when ?? 'true'), [...path, 'when'], TYPES)
      const component = {
        name,
        release: String(part.release ?? name),
        isWanted: (scope: Scope) => when(scope) === true,
        ...(part as Pick<Component, 'address' | 'chart' | 'namespace' | 'version'>),
        dependsOn: listOf(part.dependsOn).filter((other) => other in source.components),
        address: String(part.address ?? `oci://<${part.registry}>`),
        ignore: listOf(part.ignore),
        stateful: part.stateful === true,
        apis: listOf(part.apis),
        asks: settingsIn(part),
        first: part.first === true,
        network: part.network === true,
        optional: part.optional === true,
        privileged: part.privileged === true,
        values: templates.tree(part.values ?? {}, [...path, 'values'], TYPES),
        objects: templates.tree(part.objects ?? [], [...path, 'objects'], TYPES),
        patches: templates.tree(part.patches ?? [], [...path, 'patches'], PATCH_TYPES),
      }

      return [name, component as Component] as const
    }),
  )

  const circle = circleOf(components)
  file.refuse([
    ...templates.mistakes,
    ...(circle ? [{ path: ['components'], message: `have a circular dependency: ${circle}` }] : []),
  ])

  return {
    name,
    description: String(source.description ?? ''),
    components,
    needs: (source.needs ?? {}) as Bundle['needs'],
    unsupported: (source.unsupported ?? {}) as Bundle['unsupported'],
    // A smaller bundle has fewer questions.
    settings: Object.fromEntries(
      Object.entries((source.settings ?? {}) as Bundle['settings']).filter(([setting]) =>
        [...components.values()].some(({ asks }) => asks.includes(setting)),
      ),
    ),
  }
}

/** A bundle with what it takes from others. */
interface Whole {
  readonly source: Source & { readonly components: Readonly<Record<string, Source>> }
  /** Names of all components there are to take: one that is left out may be named. */
  readonly known: ReadonlySet<string>
}

function wholeOf(content: Source, read: (name: string) => string, way: readonly string[]): Whole {
  const own = (content.components ?? {}) as Readonly<Record<string, Source>>
  if (typeof content.from !== 'string') {
    return { source: { ...content, components: own }, known: new Set(Object.keys(own)) }
  }

  const { from } = content
  if (way.includes(from)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${way[0]}.yaml includes its own components recursively`,
    )
  }

  const base = wholeOf(parseYamlFile(read(from), `${from}.yaml`).content, read, [...way, from])
  const theirs = base.source.components

  // In their order, with what differs; then what is new.
  const names = [
    ...Object.keys(theirs).filter((name) => name in own),
    ...Object.keys(own).filter((name) => !(name in theirs)),
  ]

  const components = Object.fromEntries(
    names.map((name) => [name, { ...theirs[name], ...own[name] }]),
  )

  return {
    source: { ...base.source, ...content, components },
    known: new Set([...base.known, ...names]),
  }
}

/** Settings that templates look at, by their names in `settings["…"]`. */
function settingsIn(part: Source): readonly string[] {
  const named = JSON.stringify(part).matchAll(/settings\[\\"(.+?)\\"\]/g)
  const names = new Set([...named].map(([, name = '']) => name))
  if (typeof part.registry === 'string') names.add(part.registry)
  return [...names]
}

function unknownKeys(source: Source, known: readonly string[], path: YamlPath): YamlDiagnostic[] {
  return Object.keys(source ?? {}).flatMap((key) =>
    known.includes(key)
      ? []
      : { path: [...path, key], message: `is not known${suggestion(key, known)}` },
  )
}

function listOf(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(String) : []
}

/** "a, b, a" if components wait for each other. */
function circleOf(components: ReadonlyMap<string, Component>): string | undefined {
  const done = new Set<string>()

  const follow = (name: string, way: readonly string[]): string | undefined => {
    if (way.includes(name)) return [...way.slice(way.indexOf(name)), name].join(', ')
    if (done.has(name)) return undefined

    for (const other of components.get(name)?.dependsOn ?? []) {
      const circle = follow(other, [...way, name])
      if (circle) return circle
    }

    done.add(name)
    return undefined
  }

  for (const name of components.keys()) {
    const circle = follow(name, [])
    if (circle) return circle
  }

  return undefined
}
