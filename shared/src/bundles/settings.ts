/** Reads and writes a bundle's settings as a ConfigMap, in Keelson's or Cozystack's format. */
import { parse, stringify } from 'yaml'
import type { Scope } from '../apps/index.ts'
import { KeelsonError } from '../errors/index.ts'
import type { Bundle } from './bundle.ts'
import type { BundleOptions } from './select-components.ts'

/** Content of a ConfigMap. */
export type Settings = Readonly<Record<string, string>>

/** The parsed content of the ConfigMap. */
export interface StoredBundleOptions extends BundleOptions {
  /** Name of the bundle; may be empty. */
  readonly bundle: string
  /** What it says and no bundle of ours has, as "bundle-enable: dashboard". */
  readonly ignored: readonly string[]
}

const VALUES = 'values-'
const KEYS = { name: 'bundle-name', enable: 'bundle-enable', disable: 'bundle-disable' } as const
const MIRROR = 'bundle-mirror'

/** Empty options. */
export const NO_BUNDLE_OPTIONS: StoredBundleOptions = {
  bundle: '',
  enable: [],
  disable: [],
  settings: {},
  values: {},
  mirror: '',
  ignored: [],
}

/**
 * Reads one. With `isCozystack`, values stand below the name of the chart, as its own charts want
 * them, and services have its domain. Raises INVALID_ARGUMENT for values that are no YAML.
 */
export function readSettings(
  data: Settings,
  bundle: Bundle,
  isCozystack: boolean,
): StoredBundleOptions {
  const ignored: string[] = []
  const namesIn = (key: string) =>
    (data[key] ?? '').split(/[\s,]+/).filter((name) => {
      if (name !== '' && !bundle.components.has(name)) ignored.push(`${key}: ${name}`)
      return bundle.components.has(name)
    })

  const isDomainAsked = isCozystack && 'cluster-domain' in bundle.settings
  const settings: Record<string, string> = isDomainAsked ? { 'cluster-domain': 'cozy.local' } : {}
  const values: Record<string, Scope> = {}
  for (const [key, text] of Object.entries(data)) {
    if ((Object.values(KEYS) as readonly string[]).includes(key) || key === MIRROR) continue

    const component = key.startsWith(VALUES) && bundle.components.get(key.slice(VALUES.length))
    if (component) {
      const given = parsed(text, key)
      const isOwnChart = component.address.endsWith('.git')
      const inner = isCozystack && !isOwnChart ? given[component.chart] : given
      values[component.name] = (inner ?? {}) as Scope

      if (inner !== given) {
        for (const other of Object.keys(given)) {
          if (other !== component.chart) ignored.push(`${key}: ${other}`)
        }
      }
    } else if (key in bundle.settings) {
      settings[key] = text.trim()
    } else {
      ignored.push(key)
    }
  }

  return {
    bundle: (data[KEYS.name] ?? '').trim(),
    mirror: (data[MIRROR] ?? '').trim(),
    enable: namesIn(KEYS.enable),
    disable: namesIn(KEYS.disable),
    settings,
    values,
    ignored,
  }
}

/** What `readSettings` reads. */
export function writeSettings(bundle: string, options: BundleOptions): Settings {
  const { disable, enable, mirror, settings, values } = options
  return {
    [KEYS.name]: bundle,
    ...(enable.length > 0 && { [KEYS.enable]: enable.join(',') }),
    ...(disable.length > 0 && { [KEYS.disable]: disable.join(',') }),
    ...(mirror !== '' && { [MIRROR]: mirror }),
    ...settings,
    ...Object.fromEntries(
      Object.entries(values).map(([name, given]) => [VALUES + name, stringify(given)]),
    ),
  }
}

/** Merges new options over earlier ones. */
export function mergeBundleOptions(before: BundleOptions, now: BundleOptions): BundleOptions {
  const without = (names: readonly string[], others: readonly string[]) =>
    names.filter((name) => !others.includes(name))

  const all = (one: readonly string[], other: readonly string[]) => [...new Set([...one, ...other])]
  return {
    enable: all(without(before.enable, now.disable), now.enable),
    disable: all(without(before.disable, now.enable), now.disable),
    settings: { ...before.settings, ...now.settings },
    values: { ...before.values, ...now.values },
    mirror: now.mirror || before.mirror,
  }
}

function parsed(text: string, key: string): Scope {
  try {
    return (parse(text) ?? {}) as Scope
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', `${key} is not valid YAML`, { cause })
  }
}
