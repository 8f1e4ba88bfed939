/** The types of setting values, and their conversion from and to text. */
import { formatDuration, parseDuration, parseSize } from '@keelson/shared/model'

/** A value as it is stored. */
export type SettingValue = boolean | number | string

/** The valid values of a setting. */
export interface ValueType<T extends SettingValue> {
  /** Completes "must be …". */
  readonly accepts: string
  readonly choices?: readonly string[]
  /** Undefined for an invalid text. */
  parse(text: string): T | undefined
  format(value: T): string
}

/** "on" or "off". Also reads "true" and "false", because YAML 1.1 tools convert to those. */
export const ON_OFF: ValueType<boolean> = {
  accepts: 'on or off',
  choices: ['on', 'off'],
  parse(text) {
    if (/^(on|true)$/i.test(text)) return true
    return /^(off|false)$/i.test(text) ? false : undefined
  },
  format: (value) => (value ? 'on' : 'off'),
}

/** A whole number within inclusive limits. */
export function wholeNumber(min: number, max: number): ValueType<number> {
  return {
    accepts: `a number from ${min} to ${max}`,
    parse: (text) => (/^\d+$/.test(text) ? within(Number(text), min, max) : undefined),
    format: String,
  }
}

/**
 * The type of a setting that is a duration from `min` to `max`, inclusive. Parses text such as
 * "30s" to milliseconds, or to undefined if it is malformed or out of range.
 */
export function duration(min: string, max?: string): ValueType<number> {
  const minMs = parseDuration(min)
  const maxMs = max ? parseDuration(max) : Number.MAX_SAFE_INTEGER
  return {
    accepts: max ? `a duration from ${min} to ${max}` : `a duration of at least ${min}`,
    parse(text) {
      try {
        return within(Math.round(parseDuration(text)), minMs, maxMs)
      } catch {
        return undefined
      }
    },
    format: formatDuration,
  }
}

/** One of several words, in any letter case. */
export function oneOf<const T extends string>(...choices: readonly T[]): ValueType<T> {
  return {
    accepts: `one of ${choices.join(', ')}`,
    choices,
    parse: (text) => choices.find((choice) => choice.toLowerCase() === text.toLowerCase()),
    format: String,
  }
}

/**
 * The type of a setting whose value is a short name, such as a CPU model. Only the syntax is
 * checked here. `accepts` describes the valid values in help and error messages.
 */
export function identifier(accepts: string): ValueType<string> {
  return {
    accepts,
    parse: (text) => (/^[\w.+-]{1,80}$/.test(text) ? text : undefined),
    format: String,
  }
}

/**
 * The type of a setting that is a size in whole MiB from `min` to `max`, inclusive. Parses text
 * such as "2GiB" to bytes, or to undefined if it is not such a size.
 */
export function size(
  min: string,
  max: string,
  parseBytes: (text: string) => number = parseSize,
): ValueType<number> {
  const MIB = 2 ** 20
  const GIB = 2 ** 30

  return {
    accepts: `a size from ${min} to ${max}, in whole MiB`,
    parse(text) {
      try {
        const bytes = parseBytes(text)
        return bytes % MIB === 0 ? within(bytes, parseSize(min), parseSize(max)) : undefined
      } catch {
        return undefined
      }
    },
    format: (bytes) => (bytes % GIB === 0 ? `${bytes / GIB}GiB` : `${bytes / MIB}MiB`),
  }
}

/** The name of a resource, which a manifest may create after it has applied the settings. */
export const RESOURCE_NAME: ValueType<string> = {
  accepts: 'a name',
  parse: (text) => (/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(text) ? text : undefined),
  format: String,
}

/** The URL of a directory, stored without a trailing slash. Settings hold no secrets. */
export const BASE_URL: ValueType<string> = {
  accepts: 'an HTTP or HTTPS URL without credentials or query',
  parse(text) {
    const url = text.length <= 500 ? URL.parse(text) : null
    if (!url || !/^https?:$/.test(url.protocol)) return undefined

    // Credentials, a query or a fragment would make the URL longer than its origin and path.
    if (url.href !== url.origin + url.pathname) return undefined

    const trailingSlashes = /(?<!\/)\/+$/
    return url.href.replace(trailingSlashes, '')
  },
  format: String,
}

/** Times of day in UTC, such as "22:00-06:00". */
export const DAILY_WINDOW: ValueType<string> = {
  accepts: 'a time range in UTC such as 22:00-06:00',
  parse(text) {
    const times = text.split('-').map((time) => time.trim().padStart(5, '0'))
    const areTimes = times.every((time) => /^([01]\d|2[0-3]):[0-5]\d$/.test(time))
    return areTimes && times.length === 2 && times[0] !== times[1] ? times.join('-') : undefined
  },
  format: String,
}

/**
 * Whether a timestamp is within a daily UTC window such as "22:00-06:00", which may wrap around
 * midnight. An empty window means always.
 */
export function isInDailyWindow(window: string, at: number): boolean {
  const [from, until] = window.split('-')
  if (!from || !until) return true

  // Times in the form "HH:MM" can be compared as strings.
  const time = new Date(at).toISOString().slice(11, 16)
  return from < until ? from <= time && time < until : from <= time || time < until
}

/**
 * Extends a setting's type with a keyword that stands for one special value. For example,
 * `orWord(duration('1m'), 'never', 0)` parses "never" as 0, and formats 0 as "never".
 */
export function orWord<T extends SettingValue>(
  type: ValueType<T>,
  word: string,
  value: NoInfer<T>,
): ValueType<T> {
  return {
    accepts: `${type.accepts}, or ${word}`,
    parse: (text) => (text === word ? value : type.parse(text)),
    format: (given) => (given === value ? word : type.format(given)),
  }
}

function within(value: number, min: number, max: number): number | undefined {
  return value >= min && value <= max ? value : undefined
}
