/** Turns an API request into the shortest CLI command that expresses all of it. */
import { cli, type Flags, sizeValue, withJsonInput } from './shell.ts'
import { COMMANDS, type CommandForm, type Request, SPECIAL_COMMANDS } from './table.ts'

/** They tie a request to one attempt from one dialog, and a copied command is run later. */
const OF_THE_ATTEMPT = [
  'dryRun',
  'expectedGeneration',
  'expectedSourceUid',
  'expectedUid',
  'requestId',
]

const SECRET = /(password|secret|secretPath|key|keyId|token)$/i

/** The values of a request by their paths, such as "spec.sizeBytes". */
type Leaves = ReadonlyMap<string, unknown>

/** The command for a method such as "DeleteVolume". Empty if it would have to show a secret. */
export function commandFor(method: string, request: Request): string {
  const special = SPECIAL_COMMANDS[method]?.(request)
  if (special) return special

  const fields = Object.fromEntries(
    Object.entries(request).filter(([name]) => !OF_THE_ATTEMPT.includes(name)),
  )

  const leaves = new Map(leavesOf(fields))
  const form = COMMANDS[method]?.find((one) => expresses(one, leaves))
  if (form) return render(form, leaves)

  const hasSecret = Object.entries(fields).some(([name, value]) => SECRET.test(name) && value)
  if (hasSecret) return ''

  return manifestCommand(method, fields) ?? withJsonInput(`keelson api ${method} -f -`, fields)
}

function leavesOf(message: object, prefix = ''): [string, unknown][] {
  return Object.entries(message).flatMap(([name, value]): [string, unknown][] => {
    const isMessage = typeof value === 'object' && value !== null && !Array.isArray(value)
    return isMessage ? leavesOf(value, `${prefix}${name}.`) : [[`${prefix}${name}`, value]]
  })
}

/** 0 counts as a value, because it differs from an absent limit or grace period. */
function isSet(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value) || value === 0
}

/** A form that left out one field would copy a command that does something else. */
function expresses(form: CommandForm, leaves: Leaves): boolean {
  const { args = [], files = {}, flags = {}, implies = {}, supplies = [] } = form
  if (!Object.entries(implies).every(([path, value]) => leaves.get(path) === value)) return false

  // A flag can set a field of the spec, but not clear one.
  const masked = String(leaves.get('updateMask') ?? '').match(/[^,]+/g) ?? []
  const clears = masked
    .map((path) => `specPatch.${path}`)
    .some((path) => !isSet(leaves.get(path)) && !(path in implies))
  if (clears) return false

  const covered = [args, Object.values(flags), Object.keys(files), Object.keys(implies), supplies]
  const known = new Set(['updateMask', ...covered.flat()])
  return [...leaves].every(([path, value]) => known.has(path) || !isSet(value))
}

function render(
  { args = [], command, files = {}, flags = {} }: CommandForm,
  leaves: Leaves,
): string {
  const words = args.flatMap((path) => (isSet(leaves.get(path)) ? String(leaves.get(path)) : []))
  const options = Object.entries(flags).map(([flag, path]) => [
    flag,
    textOf(path, leaves.get(path)),
  ])

  const named = Object.entries(files)
    .filter(([path]) => isSet(leaves.get(path)))
    .map(([, [flag, extension]]) => [flag, `${words[0]?.split('/').at(-1)}.${extension}`])

  return cli(command, words, Object.fromEntries([...options, ...named]))
}

/** A field's name ends with its unit. */
function textOf(path: string, value: unknown): Flags[string] {
  if (typeof value === 'string' && path.endsWith('Policy')) {
    return value.replace(/(?<=.)[A-Z]/g, '-$&').toLowerCase()
  }

  if (typeof value !== 'number') return value as Flags[string]
  if (path.endsWith('Bytes')) return sizeValue(value)
  if (path.endsWith('Millis')) return String(value / 1_000)
  if (path.endsWith('Percent')) return String(value / 100)
  if (path.endsWith('Seconds')) return value % 86_400 === 0 ? `${value / 86_400}d` : `${value}s`
  return String(value)
}

/** `apply` creates a resource from its name, owner, labels and spec. It adds no default network. */
function manifestCommand(method: string, fields: Request): string | undefined {
  const { labels, name, noDefaultNetwork: _, spec, tenant, ...others } = fields
  if (!method.startsWith('Create') || !spec || Object.values(others).some(isSet)) return undefined

  const meta = { name, tenant: tenant || undefined, labels }
  return withJsonInput('keelson apply -f -', { kind: method.slice('Create'.length), meta, spec })
}
