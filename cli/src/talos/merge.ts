/**
 * Merges Keelson's patch into a machine configuration. Talos' own merge appends to lists, so a
 * second run would duplicate entries; this one is idempotent, and removes such duplicates. Pure.
 */
import { isDeepStrictEqual } from 'node:util'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Document,
  isCollection,
  isMap,
  isSeq,
  parseAllDocuments,
  parseDocument,
  stringify,
  YAMLMap,
  YAMLSeq,
} from 'yaml'
import { LVM_FILE, type TalosRole, talosPatch } from './patch.ts'
import { asRecord, asTexts } from './spec.ts'

/** The result of a merge. */
export interface MergedConfig {
  readonly yaml: string
  /** The changed fields, such as "machine.files". Never their values, which may be secret. */
  readonly changes: readonly string[]
}

/** Scalars keep their spelling: Talos reads 0644 as an octal number, and YAML 1.2 does not. */
const VERBATIM = { schema: 'failsafe', customTags: ['null' as const] }

/**
 * Leaves the cluster's CNI plugin and kube-proxy alone. Throws FAILED_PRECONDITION if the
 * configuration has its own version of a file without Keelson's settings.
 */
export function mergeMachineConfig(yaml: string, role: TalosRole): MergedConfig {
  const documents = parseAllDocuments(yaml, VERBATIM)
  const config = documents.find((document) => document.has('machine'))
  if (!config || documents.some(({ errors }) => errors.length > 0)) {
    throw new KeelsonError('FAILED_PRECONDITION', 'its machine configuration cannot be parsed')
  }

  const { machine } = talosPatch(role)
  const patch = parseDocument(stringify({ machine }, { lineWidth: 0 }), VERBATIM)
  const changes: string[] = []

  const mergeList = (
    field: string,
    key: string,
    adapt?: (kept: YAMLMap, wanted: YAMLMap) => void,
  ): void => {
    const path = field.split('.')
    const entries = patch.getIn(path) as YAMLSeq<YAMLMap> | undefined
    if (!entries) return

    const list = ensureCollection(config, path, new YAMLSeq<YAMLMap>())
    const before: unknown = list.toJS(config)
    for (const wanted of entries.items) {
      const kept = keepOne(list, wanted, key)
      adapt?.(kept, wanted)
    }

    if (!isDeepStrictEqual(before, list.toJS(config))) changes.push(field)
  }

  mergeList('machine.kernel.modules', 'name', addParameters)
  mergeList('machine.files', 'path', (kept, wanted) => requireSettings(kept, wanted, role))

  if (!documents.some((document) => document.get('kind') === 'KubeletConfig')) {
    mergeList('machine.kubelet.extraMounts', 'destination')
  }

  for (const [name, minimum] of Object.entries(asRecord(machine.sysctls))) {
    const sysctls = ensureCollection(config, ['machine', 'sysctls'], new YAMLMap())
    if (Number(sysctls.get(name)) >= Number(minimum)) continue

    sysctls.set(name, patch.getIn(['machine', 'sysctls', name], true))
    changes.push('machine.sysctls')
  }

  if (changes.length === 0) return { yaml, changes }
  return {
    yaml: documents.map((document) => document.toString({ lineWidth: 0 })).join(''),
    changes,
  }
}

function ensureCollection<T>(config: Document, path: readonly string[], empty: T): T {
  if (path.length > 1) ensureCollection(config, path.slice(0, -1), new YAMLMap())
  if (config.getIn(path) == null) config.setIn(path, empty)

  const found = config.getIn(path)
  if (isCollection(found)) return found as T
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `cannot change ${path.join('.')}, which is a YAML alias`,
  )
}

/** Returns the entry for `wanted`. The operator's own entries stay, and replace Keelson's. */
function keepOne(list: YAMLSeq<YAMLMap>, wanted: YAMLMap, key: string): YAMLMap {
  const matches = list.items.filter((item) => isMap(item) && item.get(key) === wanted.get(key))
  const ours = matches.filter((item) => isDeepStrictEqual(essenceOf(item), essenceOf(wanted)))
  const kept = matches.findLast((item) => !ours.includes(item)) ?? ours[0] ?? wanted
  if (kept === wanted) list.add(wanted)

  list.items = list.items.filter((item) => item === kept || !ours.includes(item))
  return kept
}

/** talosctl rewrites a file's permissions in its own notation. */
function essenceOf(entry: YAMLMap): object {
  return { ...asRecord(entry.toJSON()), permissions: undefined }
}

function addParameters(kept: YAMLMap, wanted: YAMLMap): void {
  const present = parametersOf(kept)
  const missing = parametersOf(wanted).filter((parameter) => !present.includes(parameter))
  if (missing.length === 0) return

  const parameters = new YAMLSeq<string>()
  parameters.items = [...present, ...missing]
  kept.set('parameters', parameters)
}

function parametersOf(module: YAMLMap): readonly string[] {
  const parameters = module.get('parameters')
  return isSeq(parameters) ? asTexts(parameters.toJSON()) : []
}

function requireSettings(kept: YAMLMap, wanted: YAMLMap, { kinds }: TalosRole): void {
  const path = wanted.get('path')
  const devices = ['drbd', 'zd', ...(kinds.some((kind) => kind.startsWith('FILE')) ? ['loop'] : [])]
  const settings =
    path === LVM_FILE.path
      ? devices.map((device) => new RegExp(`global_filter[^}]*"r.\\^?/dev/${device}`))
      : [/device_ownership_from_security_context\s*=\s*true/]

  const content = String(kept.get('content')).replaceAll(/^\s*#.*/gm, '')
  if (settings.every((setting) => setting.test(content))) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `machine.files has its own ${path}; add the settings that talos patch render prints for that file`,
  )
}
