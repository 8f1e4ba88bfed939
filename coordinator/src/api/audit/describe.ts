/**
 * Summarizes an API request for its audit log entry. Text is copied only from fields known to hold
 * names, so a new field with a secret stays out. Specs, labels, responses and error messages are
 * never copied.
 */
import { typeOf } from '@keelson/shared/fields'
import type { AuditEntry } from '@keelson/shared/model'
import { SETTINGS } from '../../kinds/index.ts'
import type { Message } from '../tenancy/index.ts'

/** The first of these that a request sets is its target. */
const TARGET_FIELDS: readonly string[] = [
  'name',
  'virtualMachine',
  'volume',
  'snapshot',
  'backup',
  'operation',
  'node',
  'user',
  'id',
  'address',
]

const NAME_FIELDS: ReadonlySet<string> = new Set([
  ...TARGET_FIELDS,
  'discardNode',
  'disk',
  'fromNode',
  'image',
  'kind',
  'namespace',
  'pool',
  'target',
  'tenant',
  'toNode',
  'toPool',
])

const NAME = /^[\w@+./:-]{1,130}$/
/** A token or key that was pasted where a name belongs. */
const SECRET = /\bk[ju]t\.|[0-9a-f]{64}/
const MAX_PARAMETERS_LENGTH = 300

/** The text, if it can be a name. */
export function safeName(text: string): string {
  return text === '' || (NAME.test(text) && !SECRET.test(text)) ? text : '[redacted]'
}

/** Describes a request of the method at `path`. */
export function describeRequest(
  path: string,
  request: Message,
): Pick<AuditEntry, 'parameters' | 'target'> {
  const targetField = TARGET_FIELDS.find((key) => request[key] && typeof request[key] === 'string')
  const parameters = path.endsWith('/UpdateSettings') ? settingParameters(request) : []
  for (const key in request) {
    const text = key === targetField ? '' : valueText(path, key, request[key])
    if (text !== '') parameters.push(`${key}=${text}`)
  }

  return {
    target: targetField ? safeName(request[targetField] as string) : '',
    parameters: parameters.join(' ').slice(0, MAX_PARAMETERS_LENGTH),
  }
}

/** Settings hold no secrets, but an unknown name or an invalid value could be one. */
function settingParameters({ values = {} }: Message): string[] {
  return Object.values(SETTINGS).flatMap(({ name, type }) => {
    const text = (values as Readonly<Record<string, string>>)[name]?.trim()
    if (text === undefined) return []

    const isValid = text === '' || type.parse(text) !== undefined
    return `${name}=${isValid ? safeName(text) : '[redacted]'}`
  })
}

/** Flags whose `false` is an instruction, not a default. */
const SWITCHES: ReadonlySet<string> = new Set([
  'enabled',
  'heal',
  'paused',
  'schedulable',
  'witness',
])

/** Which of a backup's files someone has seen is the point of these entries. */
function isGuestPath(method: string, key: string): boolean {
  return /\/(BrowseBackup|DownloadBackupFile)$/.test(method) && ['filesystem', 'path'].includes(key)
}

function valueText(path: string, key: string, value: unknown): string {
  if (value === false && SWITCHES.has(key)) return 'false'
  if (value === 0 && key === 'graceSeconds') return '0'
  if (!value || typeof value === 'object') return ''
  if (typeof value === 'string' && isGuestPath(path, key)) return JSON.stringify(value)
  if (typeof value === 'string') return NAME_FIELDS.has(key) ? safeName(value) : ''
  if (typeof value !== 'number' || !path.startsWith('/keelson.v1.')) return String(value)

  const { field } = typeOf(`keelson.v1.${path.split('/')[2]}Request`)
  return field[key]?.enum?.value[value]?.localName.toLowerCase() ?? String(value)
}
