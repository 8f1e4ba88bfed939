/** Resolves the user's options to a bundle's components, settings and chart values. */
import { deepMergeMaps, type Scope } from '../apps/index.ts'
import { KeelsonError, suggestion } from '../errors/index.ts'
import { isMap } from '../model/index.ts'
import type { Bundle, Component } from './bundle.ts'
import { type ChartLocation, registryLocation, resolveChartLocation } from './chart-location.ts'

/** The user's choices for a bundle. */
export interface BundleOptions {
  /** Optional components to have; what they depend on comes along. */
  readonly enable: readonly string[]
  readonly disable: readonly string[]
  readonly settings: Readonly<Record<string, string>>
  /** For the chart of a component; they win over those of the bundle. */
  readonly values: Readonly<Record<string, Scope>>
  /** The "host:port/path" that mirrors all addresses, each under its own name. */
  readonly mirror: string
}

/** A component with its resolved configuration. */
export interface SelectedComponent {
  readonly component: Component
  /** Names of chosen ones that must work before. */
  readonly dependsOn: readonly string[]
  readonly values: Scope
  readonly objects: readonly Scope[]
  readonly patches: readonly Scope[]
  readonly place: ChartLocation
}

/**
 * The components in dependency order. `present` lists those managed externally, which are omitted
 * and not waited for. Raises INVALID_ARGUMENT for names that are not in the bundle, and
 * FAILED_PRECONDITION with every setting that lacks a value.
 */
export function selectComponents(
  bundle: Bundle,
  options: BundleOptions,
  present: ReadonlySet<string> = new Set(),
): readonly SelectedComponent[] {
  const { components } = bundle
  const names = [...options.enable, ...options.disable, ...Object.keys(options.values)]
  refuseUnknown(names, [...components.keys()], `component of ${bundle.name}`)

  for (const [name, values] of Object.entries(options.values)) {
    if (!isMap(values)) {
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        `values for component "${name}" must be a YAML mapping`,
      )
    }
  }

  const settings = settingsOf(bundle, options.settings)
  const wanted = requiredComponentNames(bundle, options, present)
  const scope = { settings, chosen: [...wanted] }
  const parts = [...wanted].flatMap((name) => {
    const component = components.get(name)
    return component?.isWanted(scope) ? [component] : []
  })

  const chosen = parts.map(({ name }) => name)
  const unanswered = new Set(parts.flatMap(({ asks }) => asks).filter((key) => !(key in settings)))
  if (unanswered.size > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `bundle ${bundle.name} is missing required settings`,
      {
        details: [...unanswered].map(
          (key) => `--set ${key}=…: ${bundle.settings[key]?.description ?? ''}`,
        ),
      },
    )
  }

  return inOrder(chosen, (name) => components.get(name)?.dependsOn ?? []).map(
    (name): SelectedComponent => {
      const component = components.get(name)!
      const values = deepMergeMaps(
        component.values({ settings, chosen }),
        options.values[name] ?? {},
      ) as Scope

      const registry = component.registry && settings[component.registry]
      return {
        component,
        dependsOn: component.dependsOn.filter((other) => chosen.includes(other)),
        values,
        place: registry
          ? registryLocation(registry)
          : resolveChartLocation(component.address, options.mirror),
        patches: component.patches({ settings, chosen, values }) as readonly Scope[],
        objects: component.objects({ settings, chosen }) as readonly Scope[],
      }
    },
  )
}

/** Helm's arguments that name a component's chart and its version. */
export function chartArguments({ component, place }: SelectedComponent): string[] {
  const { chart, version } = component
  const { insecure, url } = place
  const from = url.startsWith('oci:') ? [`${url}/${chart}`] : [chart, '--repo', url]
  return [...from, '--version', version, ...(insecure ? ['--plain-http'] : [])]
}

/** The requested components and their dependencies, except those already present. */
export function requiredComponentNames(
  { components }: Bundle,
  { disable, enable }: BundleOptions,
  present: ReadonlySet<string> = new Set(),
): ReadonlySet<string> {
  const wanted = new Set<string>()

  const want = (name: string) => {
    if (wanted.has(name) || disable.includes(name) || present.has(name)) return

    wanted.add(name)
    for (const other of components.get(name)?.dependsOn ?? []) want(other)
  }

  for (const { name, optional } of components.values()) {
    if (!optional || enable.includes(name)) want(name)
  }

  return wanted
}

/** The given settings and the defaults of the others. */
function settingsOf(bundle: Bundle, given: BundleOptions['settings']): BundleOptions['settings'] {
  refuseUnknown(Object.keys(given), Object.keys(bundle.settings), 'setting')
  const settings: Record<string, string> = {}
  for (const [name, setting] of Object.entries(bundle.settings)) {
    const value = given[name] ?? setting.default
    if (value === undefined) continue

    if (value !== '' && setting.pattern && !new RegExp(`^(?:${setting.pattern})$`).test(value)) {
      throw new KeelsonError('INVALID_ARGUMENT', `invalid value "${value}" for setting ${name}`, {
        details: [setting.description],
      })
    }

    settings[name] = value
  }

  return settings
}

function refuseUnknown(names: readonly string[], known: readonly string[], what: string): void {
  const details = names
    .filter((name) => !known.includes(name))
    .map((name) => `"${name}" is not a ${what}${suggestion(name, known)}`)

  const [first, ...others] = details
  if (first) throw new KeelsonError('INVALID_ARGUMENT', first, { details: others })
}

/** Each after those that it depends on; otherwise in the order given. */
function inOrder(names: readonly string[], before: (name: string) => readonly string[]): string[] {
  const placed = new Set<string>()

  const place = (name: string) => {
    if (placed.has(name) || !names.includes(name)) return

    for (const other of before(name)) place(other)
    placed.add(name)
  }

  for (const name of names) place(name)
  return [...placed]
}
