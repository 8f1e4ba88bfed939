/**
 * Removes the names of nodes and of other tenants' resources from the errors and responses that a
 * tenant receives.
 */
import { CODES, type Code, KeelsonError } from '@keelson/shared/errors'
import { isWithin, localName, scopeOf } from '@keelson/shared/model'
import { OWNED_KINDS } from '../../kinds/index.ts'
import type { RecordKind } from '../../state/index.ts'
import { parseCondition } from '../listing/index.ts'
import type { TenantScope } from './scope.ts'

/** The placeholder for a redacted name. */
const UNTOLD = '…'

/** Kinds whose names identify a tenant or a tenant's resources. */
const THINGS: readonly RecordKind[] = ['volume', 'virtualMachine', 'snapshot', 'tenant']

/** A name or qualified name, with its kind if there is one: `vm/shop/web`, `volume "data"`. */
const NAME = new RegExp(
  `((?:${[...OWNED_KINDS.values()].map(({ resource }) => resource.noun).join('|')}|VM|machine|tenant)(?:/| "))?` +
    '(?<![\\w-])([a-z0-9][-a-z0-9]*(?:/[a-z0-9][-a-z0-9]*)?)(?![\\w-])',
  'g',
)

/** Kinds whose names are hidden even if no such object exists any more. */
const ALWAYS_HIDDEN = /^(volume|vm|VM|machine|snapshot|tenant)/

/** The query of an image's URL can hold a signature, and download errors quote it. */
const URL_QUERY = /(https?:\/\/[^\s?]{1,2000})\?\S*/g

/** Each word of a refusal costs several lookups, and it may quote a long value. */
const MAX_REFUSAL_LENGTH = 2_000

type Words = Pick<ReadonlySet<string>, 'has'>

interface Telling {
  /** Whether node names are shown. Default true. */
  readonly hosts?: boolean
  /** Names that are no secret to who asks. */
  readonly said?: Words
}

/**
 * Removes the names of other tenants and their resources. To be safe, an ordinary word that equals
 * such a name goes too.
 */
export function redactNames(
  text: string,
  { part, tenant, whole }: TenantScope,
  { hosts = true, said = new Set() }: Telling = {},
): string {
  // Its own name says those of the tenants above.
  const isSeen = (name: string) =>
    isWithin(tenant, name) ||
    THINGS.some((kind) => part.table(kind).has(name) || part.table(kind).has(`${tenant}/${name}`))

  const hidden: readonly RecordKind[] = hosts ? THINGS : [...THINGS, 'node']

  function redact(name: string, kind = ''): string {
    if (isSeen(name)) return name

    // What is gone by now may have been anybody's.
    const isHidden = ALWAYS_HIDDEN.test(kind) || hidden.some((one) => whole.table(one).has(name))
    return isHidden && !said.has(name) ? UNTOLD : name
  }

  function redactQualified(id: string, kind: string): string {
    const [owner, name] = [scopeOf(id), localName(id)]
    // Also "n1/local" and "10.0.0.0/24".
    if (kind === '' && !whole.table('tenant').has(owner)) return `${redact(owner)}/${redact(name)}`

    const isKnown =
      isWithin(owner, tenant) || [...OWNED_KINDS.keys()].some((one) => part.table(one).has(id))

    return isKnown || said.has(id) ? id : UNTOLD
  }

  return text
    .replace(URL_QUERY, '$1')
    .replace(
      NAME,
      (_, kind = '', name: string) =>
        kind + (name.includes('/') ? redactQualified(name, kind) : redact(name, kind)),
    )
}

/** A tenant reads `volume "data"` where an administrator reads `volume "shop/data"`. */
function withLocalNames(text: string, { tenant }: TenantScope): string {
  return text.replace(NAME, (match, kind = '', name: string, at: number) => {
    const isInUrl = /[./]/.test(text[at - 1] ?? '')
    return scopeOf(name) === tenant && !isInUrl ? kind + localName(name) : match
  })
}

/** Codes of refusals that speak of nothing but what was asked. */
const ABOUT_REQUESTS: readonly number[] = [
  CODES.ALREADY_EXISTS,
  CODES.INVALID_ARGUMENT,
  CODES.NOT_FOUND,
  CODES.PERMISSION_DENIED,
]

/**
 * Names that an error may echo. An error that is not about the request itself may echo only the
 * request's subject, because other names could be guesses that it would confirm.
 */
function saidIn(request: unknown, code: number): Words {
  const { name, snapshot, volume } = request as Readonly<Record<string, unknown>>
  const said = ABOUT_REQUESTS.includes(code) ? request : { name, snapshot, volume }

  // Most refusals have no hidden name, and need not search a large request.
  let names: ReadonlySet<string> | undefined
  return {
    has(word) {
      names ??= namesIn(said)
      return names.has(word)
    },
  }
}

/** The keys and values of a message, without its bytes fields. */
function textOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value)
  if (value instanceof Uint8Array) return ''
  if (Array.isArray(value)) return value.map(textOf).join(' ')
  return textOf(Object.entries(value).filter(([, inner]) => inner !== undefined))
}

/** Drops the middle of a long text. It cuts between words: half a name would escape redaction. */
function shortened(text: string): string {
  if (text.length <= MAX_REFUSAL_LENGTH) return text

  const half = MAX_REFUSAL_LENGTH / 2
  const head = text.slice(0, half).split(' ').slice(0, -1)
  const tail = text.slice(-half).split(' ').slice(1)
  // A quoted name is recognized by the noun before it.
  if (tail[0]?.startsWith('"')) tail.shift()
  return [...head, UNTOLD, ...tail].join(' ')
}

function namesIn(request: unknown): ReadonlySet<string> {
  const names = [...new Set(textOf(request).match(/[a-z0-9][-a-z0-9/]*/g))]
  return new Set(names.flatMap((one) => [one, ...one.split('/')]))
}

/** Why something cannot be placed, as far as it is about what was asked for. */
const CANNOT_BE_PLACED = /^(.*? cannot be placed)\b/s

/** A refusal, also one in the results of a batch. */
interface Refusal {
  readonly code: number
  readonly message: string
  readonly details?: Lines
  readonly reason?: string | undefined
}

/** Redacts the texts of a refusal for a tenant. */
export function redactRefusal(
  refusal: Refusal,
  reach: TenantScope,
  request: unknown,
): { readonly message: string; readonly details: Lines } {
  const { code, details = [], message, reason } = refusal
  const unplaced =
    CANNOT_BE_PLACED.exec(message)?.[1] ??
    (reason === 'not-placeable' ? 'it cannot be placed' : undefined)
  if (unplaced !== undefined) {
    return {
      message: `${withLocalNames(unplaced, reach)}: no available capacity satisfies its placement rules`,
      details: [
        'request fewer resources or relax the rules; an administrator can see which capacity is short',
      ],
    }
  }

  const telling = { hosts: false, said: saidIn(request, code) }
  return {
    message: withLocalNames(redactNames(shortened(message), reach, telling), reach),
    details: details
      .filter((line) => redactNames(line, reach, telling) === line)
      .map((line) => withLocalNames(line, reach)),
  }
}

type Lines = readonly string[]

/** Faults of the coordinator: its log has to have them, and clients get a number to ask with. */
const FAULTS: readonly Code[] = ['INTERNAL', 'UNKNOWN', 'DATA_LOSS']

/** Also drops the placement report and the cause, because clients receive the whole chain. */
export function redactTenantError(error: unknown, reach: TenantScope, request: unknown): unknown {
  if (!(error instanceof KeelsonError)) return error

  const { code, details, message, reason } = error
  if (FAULTS.includes(code)) return new Error('a call of a tenant failed', { cause: error })

  const told = redactRefusal({ code: CODES[code], details, message, reason }, reach, request)
  const options = { details: told.details, ...(reason && { reason }) }
  return new KeelsonError(code, told.message, options)
}

/**
 * Fields of answers that can speak of others, by name, with what a tenant gets instead. Labels are
 * its own, whatever they are called.
 */
const FIELDS: Readonly<Record<string, (value: never, reach: TenantScope) => unknown>> = {
  labels: (labels) => labels,
  message: (text: unknown, reach) =>
    typeof text === 'string' ? withLocalNames(redactNames(text, reach), reach) : text,
  moment: momentTold,
  placementReport: () => undefined,
  waiting: redactWait,
}

/** Remedies are for administrators. Other fields with this name stay as they are. */
function redactWait(wait: { readonly reason?: string } | undefined, reach: TenantScope): unknown {
  if (wait?.reason === undefined) return wait
  return { ...wait, reason: withLocalNames(redactNames(wait.reason, reach), reach), remedy: '' }
}

/** What a list can be asked for by fields. */
interface Choosing {
  readonly where?: readonly string[]
  readonly orderBy?: string
}

/** Refuses queries on redacted fields, whose results would reveal the values. */
export function refuseHiddenFieldQuery({ orderBy = '', where = [] }: Choosing): void {
  for (const path of [
    ...where.map((text) => parseCondition(text).path),
    orderBy.replace(/^-/, ''),
  ]) {
    const field = path.split('.').find((name) => Object.hasOwn(FIELDS, name))
    if (field !== undefined && field !== 'labels') {
      throw new KeelsonError('PERMISSION_DENIED', `a tenant cannot filter or sort by ${path}`)
    }
  }
}

interface Moment {
  readonly uid: string
  readonly snapshots: readonly string[]
}

/**
 * Snapshots of several tenants can share a moment, which is called by the uid of the first. Amounts
 * by name can have the same key, and stay.
 */
function momentTold(moment: Moment | undefined, { part }: TenantScope): Moment | undefined {
  if (!moment?.snapshots) return moment

  const snapshots = moment.snapshots.filter((name) => part.snapshots.has(name))
  const uid = part.snapshots.get(snapshots[0] ?? '')?.meta.uid ?? ''
  return { ...moment, snapshots, uid }
}

/** Redacts a response for a tenant. */
export function redactResponse<T>(answer: T, reach: TenantScope): T {
  if (Array.isArray(answer)) return answer.map((one) => redactResponse(one, reach)) as T

  if (typeof answer !== 'object' || answer === null || Object.getPrototypeOf(answer) !== PLAIN) {
    return answer
  }

  const told = Object.entries(answer).map(([name, value]) => {
    const tell = Object.hasOwn(FIELDS, name) ? FIELDS[name] : undefined
    return [name, tell ? tell(value as never, reach) : redactResponse(value, reach)]
  })

  return Object.fromEntries(told) as T
}

const PLAIN: unknown = Object.prototype
