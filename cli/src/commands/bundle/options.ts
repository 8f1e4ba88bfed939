/**
 * Resolves which bundle (a set of platform Helm charts) to use and its options, from flags and from
 * the settings stored in the cluster.
 */
import { readdirSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  BUNDLE_NAMESPACE,
  type Bundle,
  type BundleOptions,
  loadBundle,
  mergeBundleOptions,
  NO_BUNDLE_OPTIONS,
  readSettings,
  type Settings,
  type StoredBundleOptions,
} from '@keelson/shared/bundles'
import { usageError } from '../../errors/index.ts'
import { parseText, readText } from '../../files/index.ts'
import type { Kubectl } from '../../kubectl/index.ts'
import { optionalArgument, repeated, type Session, text, texts } from '../../verb/index.ts'

/** Where the bundles are that come with the program. */
export const BUNDLES = fileURLToPath(new URL('../../../../bundles/', import.meta.url))

/** Names of those that come with the program. */
export const BUNDLE_NAMES = readdirSync(BUNDLES)
  .filter((file) => file.endsWith('.yaml'))
  .map((file) => basename(file, '.yaml'))

/** Flags that configure a bundle. */
export const bundleOptionFlags = {
  enable: texts('component', 'optional components to enable'),
  disable: texts('component', 'components to disable'),
  set: repeated('key=value', 'set a bundle setting, such as root-host', keyAndValue),
  values: text('file', 'YAML file with Helm values by component, or a Cozystack ConfigMap', {
    complete: 'file',
  }),
  mirror: text(
    'address',
    'mirror host that serves each upstream source under its original host name',
  ),
} as const

/** The flags, as a verb gets them. */
export interface BundleOptionValues {
  readonly enable: readonly string[]
  readonly disable: readonly string[]
  readonly set: readonly (readonly [string, string])[]
  readonly values: string | undefined
  readonly mirror: string | undefined
}

/** The argument that names a bundle, where a cluster may know it. */
export const bundleArgument = optionalArgument(
  `bundle name (${BUNDLE_NAMES.join(', ')}) or bundle file`,
  'file',
)

function keyAndValue(given: string): readonly [string, string] {
  const at = given.indexOf('=')
  if (at <= 0) throw usageError(`"${given}" is not key=value`)
  return [given.slice(0, at), given.slice(at + 1)]
}

/** Reads a bundle by its name or file; a usage error for one that is not there. */
export async function readBundle({ terminal }: Session, name: string): Promise<Bundle> {
  const files = new Map<string, string>()
  let own = name
  const isFile = /[/.]/.test(name)
  if (!isFile && !BUNDLE_NAMES.includes(name)) {
    throw usageError(`unknown bundle "${name}"`, `available bundles: ${BUNDLE_NAMES.join(', ')}`)
  }

  if (isFile) {
    const path = resolve(terminal.directory, name)
    own = basename(path).replace(/\.ya?ml$/, '')

    if (BUNDLE_NAMES.includes(own) && path !== join(BUNDLES, `${own}.yaml`)) {
      throw usageError(`${name} uses the name of a built-in bundle; rename it`)
    }

    files.set(own, await readText(path, name))
  }

  for (const one of BUNDLE_NAMES) files.set(one, await readText(join(BUNDLES, `${one}.yaml`)))
  return loadBundle(own, (wanted) => {
    const found = files.get(wanted)
    if (found === undefined) throw usageError(`unknown bundle "${wanted}"`)
    return found
  })
}

/** The options that the flags give. */
export async function bundleOptionsFromFlags(
  { terminal }: Session,
  bundle: Bundle,
  flags: BundleOptionValues,
): Promise<StoredBundleOptions> {
  const given = {
    enable: flags.enable,
    disable: flags.disable,
    mirror: flags.mirror ?? '',
    settings: Object.fromEntries(flags.set),
  }
  if (flags.values === undefined) return { ...NO_BUNDLE_OPTIONS, ...given }

  const path = resolve(terminal.directory, flags.values)
  const text = await readText(path, flags.values)
  const content = ((await parseText(text, flags.values)) ?? {}) as {
    readonly kind?: string
    readonly data?: Settings
  }
  if (content.kind !== 'ConfigMap') {
    return { ...NO_BUNDLE_OPTIONS, ...given, values: content as BundleOptions['values'] }
  }

  const before = readSettings(content.data ?? {}, bundle, true)
  return { ...before, ...mergeBundleOptions(before, { ...given, values: {} }) }
}

/** A ConfigMap with answers. */
interface Kept {
  readonly data: Settings
  readonly isCozystack: boolean
}

/** The settings that Keelson or Cozystack stored in the cluster, if any. */
export async function storedBundleSettings(kubectl: Kubectl): Promise<Kept | undefined> {
  for (const [namespace, name] of [
    [BUNDLE_NAMESPACE, 'bundle'],
    ['cozy-system', 'cozystack'],
  ] as const) {
    const found = await kubectl.run(
      'get',
      'configmap',
      name,
      '--namespace',
      namespace,
      '--ignore-not-found',
      '--output',
      'json',
    )
    if (found !== '') {
      return { data: JSON.parse(found).data ?? {}, isCozystack: namespace !== BUNDLE_NAMESPACE }
    }
  }

  return undefined
}
