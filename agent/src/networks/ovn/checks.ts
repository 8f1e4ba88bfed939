/** Checks of plain data. A check says where a value is wrong, for who reads the refusal. */
import { isIP } from 'node:net'

/** What is wrong, after the name of the value: " 7 is wrong" or ".key 0 is wrong"; or undefined. */
export type Check = (value: unknown) => string | undefined

/** Values of which `isRight` is true. */
export function where(isRight: (value: unknown) => boolean): Check {
  return (value) => (isRight(value) ? undefined : ` ${JSON.stringify(value)} is wrong`)
}

/** Texts that match. */
export function text(pattern: RegExp): Check {
  return where((value) => typeof value === 'string' && pattern.test(value))
}

/** Whole numbers from `least` to `most`. */
export function whole(least: number, most: number): Check {
  return where(
    (value) => Number.isInteger(value) && least <= Number(value) && Number(value) <= most,
  )
}

/** IP addresses. */
export const address: Check = where(isAddress)

/** Networks as "10.1.0.0/24". */
export const cidr: Check = where((value) => {
  const [ip, length, more] = String(value).split('/')
  const mostBits = isIP(ip ?? '') === 4 ? 32 : 128
  return isAddress(ip) && /^\d{1,3}$/.test(length ?? '') && Number(length) <= mostBits && !more
})

/** Lists with members that all are right. */
export function listOf(check: Check): Check {
  return (value) => {
    if (!Array.isArray(value)) return ` ${JSON.stringify(value)} is not a list`
    return firstOf(value.map((member, index) => [`[${index}]`, check(member)]))
  }
}

/** Objects with these fields. */
export function shape(fields: Readonly<Record<string, Check>>): Check {
  return (value) => {
    if (typeof value !== 'object' || value === null) return ` ${JSON.stringify(value)} is wrong`
    const content = value as Readonly<Record<string, unknown>>
    return firstOf(Object.entries(fields).map(([key, check]) => [`.${key}`, check(content[key])]))
  }
}

/** Absent, or right. */
export function optional(check: Check): Check {
  return (value) => (value === undefined ? undefined : check(value))
}

/** "", or right. */
export function maybe(check: Check): Check {
  return (value) => (value === '' ? undefined : check(value))
}

/** One of these texts. */
export function oneOf(...texts: readonly string[]): Check {
  return (value) =>
    texts.includes(value as string)
      ? undefined
      : ` ${JSON.stringify(value)} is not one of ${texts.join(', ')}`
}

/** What passes one of two checks; the second says what is wrong. */
export function either(first: Check, second: Check): Check {
  return (value) => first(value) && second(value)
}

function isAddress(value: unknown): boolean {
  // A zone such as %eth0 means something on one host only.
  return typeof value === 'string' && isIP(value) !== 0 && !value.includes('%')
}

function firstOf(problems: readonly (readonly [string, string | undefined])[]): string | undefined {
  const [first] = problems.filter(([, problem]) => problem !== undefined)
  return first?.join('')
}
