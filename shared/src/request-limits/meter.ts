/** Records the limits that a scan finds exceeded, and bounds the work of the scan itself. */
import type { Limit } from './rules.ts'

/** Lists within lists multiply, so the whole request has a limit too. */
const VALUES: Limit = { max: 300_000, unit: 'values per request' }
/** A newer client may send a few unknown fields in each item of a batch. */
const STRAY_VALUES: Limit = { max: 10_000, unit: 'unknown, duplicate or mistyped values' }
const DEPTH: Limit = { max: 64, unit: 'levels of nesting' }
/** A scan continues this far after an excess, which an update may have taken from a stored spec. */
const VALUES_AFTER_EXCESS = 65_536

/** Thrown to end a scan early. */
export const SCAN_ABANDONED = new Error('the request is too large to scan')

/** Where a limit was first exceeded, and the largest size that was seen. */
export interface Excess {
  readonly path: string
  size: number
}

/** One of the `requests` of a batch, with its position in the encoded message. */
export interface BatchItem {
  readonly start: number
  readonly end: number
  /** Describes the first limit that it exceeds. */
  readonly problem: string | undefined
}

/** The message of a refusal. */
export function describeExcess({ max, unit }: Limit, path: string): string {
  return `${path || 'request'}: at most ${max} ${unit} are allowed`
}

/** The state of one scan. It is a class so that V8 inlines its methods into the scanners' loops. */
export class Meter {
  readonly excesses = new Map<Limit, Excess>()
  /** The field names and list indexes that lead to the current value. */
  readonly path: (string | number)[] = []
  /** The request's own `name` field. */
  name = ''
  /** Undefined once the request is found too large as a whole, and not only in single items. */
  items: BatchItem[] | undefined = []
  private itemProblem: string | undefined
  private valuesLeft = VALUES.max
  private strayValues = 0

  /** Compares a size at the current path with its limit. */
  check(limit: Limit, size: number): void {
    if (size <= limit.max) return

    if (this.path[0] === 'requests' && this.path.length > 1) {
      this.itemProblem ??= describeExcess(limit, this.pathText())
    } else {
      this.items = undefined
    }

    const known = this.excesses.get(limit)
    if (known) {
      known.size = Math.max(known.size, size)
      return
    }

    this.excesses.set(limit, { path: this.pathText(), size })
    this.valuesLeft = Math.min(this.valuesLeft, VALUES_AFTER_EXCESS)
  }

  /** Notes where an entry of the current list was, if that is the list of a batch. */
  endEntry(index: number, start: number, end: number): void {
    if (this.path.length !== 1 || this.path[0] !== 'requests') return

    // JSON can repeat the list, and only the last one is decoded.
    if (index !== this.items?.length) this.items = undefined

    this.items?.push({ start, end, problem: this.itemProblem })
    this.itemProblem = undefined
  }

  countValue(): void {
    if (--this.valuesLeft < 0) this.abandon(VALUES)
  }

  /** Counts a value that costs time to decode, although no field limit covers it. */
  countStray(): void {
    if (++this.strayValues > STRAY_VALUES.max) this.abandon(STRAY_VALUES)
  }

  checkDepth(depth: number): void {
    if (depth > DEPTH.max) this.abandon(DEPTH)
  }

  /** Whether the current field is the request's own `name`. */
  isAtName(): boolean {
    return this.path.length === 1 && this.path[0] === 'name'
  }

  private pathText(): string {
    const steps = this.path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`))
    return steps.join('').slice(1)
  }

  private abandon(limit: Limit): never {
    this.check(limit, Number.POSITIVE_INFINITY)
    throw SCAN_ABANDONED
  }
}
