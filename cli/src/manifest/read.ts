/** Reads manifests of any resource kind, in the format that `show` and `list` print. */
import { readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { contractOf } from '@keelson/shared/contract'
import { KeelsonError, suggestion } from '@keelson/shared/errors'
import { isMap } from '@keelson/shared/model'
import { unreadableFileError, usageError } from '../errors/index.ts'
import { parseTexts, readText } from '../files/index.ts'
import type { Values } from '../resource/index.ts'
import type { Noun } from '../verb/index.ts'

/** The export of about 14,000 VMs with their volumes. Parsing takes a hundred times this memory. */
export const MAX_MANIFEST_BYTES = 16 * 2 ** 20

/** What a file can name. */
export type ManifestKind = Pick<Noun, 'name' | 'resource'>

/** One resource as a file wants it. */
export interface Manifest {
  readonly noun: ManifestKind
  /** Its file, for messages. */
  readonly shown: string
  readonly name: string
  /** Empty if the file has none. */
  readonly tenant: string
  /** A label without a value is to go. */
  readonly labels: Readonly<Record<string, string | null>>
  /** In proto3 JSON. */
  readonly spec: Values
}

/** The unvalidated `settings` of one document. */
export interface SettingsSection {
  /** Its file, for messages. */
  readonly shown: string
  readonly content: unknown
}

/** What answers have besides resources. */
const IGNORED: ReadonlySet<string> = new Set([
  'apiVersion',
  'resourceVersion',
  'nextPageToken',
  'totalSize',
  'library',
  'operation',
  'placementReport',
  'diskPlans',
])

/** Paths are files, directories with files, or "-" for what is piped in. */
export async function readManifests(
  directory: string,
  paths: readonly string[],
  nouns: readonly ManifestKind[],
): Promise<{ manifests: Manifest[]; settings: SettingsSection[] }> {
  const { resolveUnquoted, unquoted } = await import('@keelson/shared/fields')
  const manifests: Manifest[] = []
  const settings: SettingsSection[] = []
  for (const shown of (await Promise.all(paths.map((path) => filesOf(directory, path)))).flat()) {
    const path = shown === '-' ? '/dev/stdin' : resolve(directory, shown)
    const text = await readText(path, shown, MAX_MANIFEST_BYTES)
    const documents = await parseTexts(text, shown, unquoted)
    const resources = documents.map((document) => {
      if (!isMap(document) || 'kind' in document) return document

      const { settings: content, ...others } = document
      if (content !== undefined) {
        settings.push({ shown, content: resolveUnquoted(undefined, content) })
      }

      return others
    })

    manifests.push(...(await manifestsIn(resources, shown, nouns)))
  }

  if (manifests.length + settings.length === 0) {
    throw usageError(`no resources found in ${paths.join(', ')}`)
  }

  return { manifests, settings }
}

async function filesOf(directory: string, path: string): Promise<string[]> {
  if (path === '-') return [path]

  try {
    const names = await readdir(resolve(directory, path))
    return names
      .filter((name) => /\.(ya?ml|json)$/i.test(name))
      .sort()
      .map((name) => join(path, name))
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOTDIR') return [path]
    throw unreadableFileError(path, cause)
  }
}

/** The resources of a text; INVALID_ARGUMENT with the first field that is none. */
export async function parseManifests(
  text: string,
  shown: string,
  nouns: readonly ManifestKind[],
): Promise<Manifest[]> {
  const { unquoted } = await import('@keelson/shared/fields')
  return manifestsIn(await parseTexts(text, shown, unquoted), shown, nouns)
}

async function manifestsIn(
  documents: readonly unknown[],
  shown: string,
  nouns: readonly ManifestKind[],
): Promise<Manifest[]> {
  // It reads the whole contract, which other verbs need not wait for.
  const fields = await import('@keelson/shared/fields')
  // `show` prints a list when it is given several names.
  return documents
    .flat()
    .flatMap((document) =>
      resourcesIn(document, shown, nouns).map(([noun, value]) =>
        manifestOf(noun, value, shown, fields),
      ),
    )
}

type Found = readonly [noun: ManifestKind, value: unknown]

/**
 * The key of an answer says what it holds ("volume", "storageClasses"); as in Kubernetes, `kind`
 * may say it, too.
 */
function resourcesIn(document: unknown, shown: string, nouns: readonly ManifestKind[]): Found[] {
  if (typeof document !== 'object' || document === null || Array.isArray(document)) {
    throw usageError(
      `${shown} has no resource in it`,
      'use show -o yaml to see the manifest format',
    )
  }

  const known = nouns.flatMap((noun) =>
    noun.resource ? [{ noun, resource: noun.resource, ...contractOf(noun.resource) }] : [],
  )
  if ('kind' in document) {
    const { kind, metadata, ...others } = document as Values
    const named = known.find(({ noun, resource }) => kind === resource || kind === noun.name)
    if (named) {
      return [[named.noun, { ...others, ...(metadata !== undefined && { meta: metadata }) }]]
    }

    const words = known.map(({ resource }) => resource)
    throw usageError(`${shown}: kind "${kind}" is not known${suggestion(String(kind), words)}`)
  }

  return Object.entries(document).flatMap(([key, value]): Found[] => {
    if (IGNORED.has(key)) return []

    const one = known.find(({ item }) => key === item)
    if (one) return [[one.noun, value]]

    const many = known.find(({ items }) => key === items)
    if (many && Array.isArray(value)) return value.map((each) => [many.noun, each])
    if (many) throw usageError(`${shown}: ${key} is not a list`)

    const words = known.map(({ item }) => item)
    throw usageError(`${shown}: ${key} is not known${suggestion(key, words)}`)
  })
}

function manifestOf(
  noun: ManifestKind,
  value: unknown,
  shown: string,
  {
    findFieldProblem,
    findMissingUnit,
    expandEnumNames,
    resolveUnquoted,
    withPlainSizes,
  }: typeof import('@keelson/shared/fields'),
): Manifest {
  const message = `keelson.v1.${noun.resource}`
  const resolved = resolveUnquoted(message, value)
  const plain = (withPlainSizes(message, resolved) ?? {}) as Values
  const { meta = {}, spec = {}, status: _, apiVersion: __, ...others } = plain
  const problem =
    findMissingUnit(message, resolved) ?? findFieldProblem(message, { meta, spec, ...others })

  const { name, labels, tenant } = (meta ?? {}) as Values
  const subject = `${shown}: ${noun.name}${name ? ` "${name}"` : ''}`
  if (problem !== undefined) throw usageError(`${subject}: ${problem}`)
  if (typeof name !== 'string' || name === '') throw usageError(`${subject}: meta.name is missing`)
  return {
    noun,
    shown,
    name,
    tenant: String(tenant ?? ''),
    labels: (labels ?? {}) as Manifest['labels'],
    spec: (expandEnumNames(message, { spec }) as { readonly spec: Values | null }).spec ?? {},
  }
}

/** The error, prefixed with its file and, unless it names it already, its resource. */
export function inFile(shown: string, error: unknown, subject: string): KeelsonError {
  const { code, details, message, reason, report } = KeelsonError.from(error)
  const isNamed = message.includes(subject) || message.includes(`${subject.replace('/', ' "')}"`)
  return new KeelsonError(code, `${shown}: ${isNamed ? '' : `${subject}: `}${message}`, {
    details,
    report,
    ...(reason && { reason }),
  })
}
