/**
 * Declares and parses typed flags, such as sizes, durations and labels. A flag's long name is its
 * key in the command's definition, in kebab-case.
 */
import {
  checkLabels,
  decimalMemoryWarning,
  parseDuration,
  parseMemory,
  parseSizeInput,
  type SizeKind,
} from '@keelson/shared/model'
import { usageError } from '../errors/index.ts'
import type { Completion } from './arguments.ts'

/** A flag; `T` is what the verb gets. */
export interface Flag<T> {
  readonly summary: string
  /** What stands for the value in the help; empty for a switch. */
  readonly placeholder: string
  /** One letter. */
  readonly short?: string
  /** For a negatable switch: a second long name of the positive form, without dashes. */
  readonly alias?: string
  readonly required: boolean
  /** A switch that `--no-…` turns off. */
  readonly negatable: boolean
  /** What the verb gets when the flag is not given. */
  readonly absent: T
  readonly choices?: readonly string[]
  readonly complete?: Completion
  /** The value of a text; `before` is the value so far when the flag is repeated. */
  readonly parse: (text: string, before: T) => T
  /** A warning about a value that is valid, but probably not meant. */
  warning?(text: string): string | undefined
}

/** What most flags leave as it is. */
export interface FlagExtras {
  readonly short?: string
  readonly alias?: string
  readonly complete?: Completion
}

/** A flag with one value, which `parse` checks and converts. */
export function valueFlag<T>(
  placeholder: string,
  summary: string,
  parse: (text: string) => T,
  extras: FlagExtras = {},
): Flag<T | undefined> {
  return {
    summary,
    placeholder,
    required: false,
    negatable: false,
    absent: undefined,
    parse,
    ...extras,
  }
}

/** Text as it is; an empty one is refused. */
export function text(placeholder: string, summary: string, extras?: FlagExtras) {
  return valueFlag(placeholder, summary, notEmpty, extras)
}

function notEmpty(value: string): string {
  if (value === '') throw usageError('the value is empty')
  return value
}

/** Bytes, written as "10GiB", "10G" (10^9), "512MiB" or a plausible number; 0 is refused. */
export function sizeBytes(summary: string, kind: SizeKind = 'volume'): Flag<bigint | undefined> {
  return valueFlag('size', summary, (value) => positiveSize(parseSizeInput(value, kind)))
}

/** Bytes of guest memory, where "4G" is 4 GiB; 0 is refused. */
export function memoryBytes(summary: string): Flag<bigint | undefined> {
  return {
    ...valueFlag('size', summary, (value) => positiveSize(parseMemory(value))),
    warning: (value) => decimalMemoryWarning(value, parseMemory(value)),
  }
}

function positiveSize(bytes: number): bigint {
  if (bytes === 0) throw usageError('the size must be greater than 0')
  return BigInt(bytes)
}

function numberFlag(noun: string, syntax: RegExp) {
  return (placeholder: string, summary: string, [least, most]: readonly [number, number]) =>
    valueFlag(placeholder, summary, (value) => {
      const number = Number(value)
      if (!syntax.test(value) || number < least || number > most) {
        throw usageError(`"${value}" is not a ${noun} from ${least} to ${most}`)
      }

      return number
    })
}

/** A whole number from `least` to `most`. */
export const wholeNumber = numberFlag('whole number', /^-?\d+$/)

/** A number with decimals from `least` to `most`. */
export const decimal = numberFlag('number', /^\d+(\.\d+)?$/)

/** Milliseconds, written as "30s", "5m" or "7d"; 0 is refused. */
export function durationMs(summary: string) {
  return valueFlag('duration', summary, (value) => {
    // "16.1s" is a little less than 16100 ms in binary numbers.
    const ms = Math.round(parseDuration(value))
    if (ms === 0) throw usageError('the duration must be greater than 0')
    return ms
  })
}

/** One of these words. */
export function choice<const W extends string>(
  words: readonly W[],
  summary: string,
  extras?: FlagExtras,
): Flag<W | undefined> {
  const flag = valueFlag(words.join('|'), summary, (value) => oneOf(words, value), extras)
  return { ...flag, choices: words, complete: words }
}

/** Some of these words: repeated, or joined by commas. */
export function choices<const W extends string>(
  words: readonly W[],
  summary: string,
): Flag<readonly W[]> {
  return {
    summary,
    placeholder: words.join('|'),
    required: false,
    negatable: false,
    absent: [],
    choices: words,
    complete: words,
    parse: (value, before) => [...before, ...split(value).map((each) => oneOf(words, each))],
  }
}

function oneOf<W extends string>(words: readonly W[], value: string): W {
  const found = words.find((word) => word === value)
  if (found === undefined) throw usageError(`"${value}" is not one of ${words.join(', ')}`)
  return found
}

/** Texts: repeated, or joined by commas. */
export function texts(
  placeholder: string,
  summary: string,
  extras: FlagExtras = {},
): Flag<readonly string[]> {
  const flag = repeated(placeholder, summary, String, extras)
  return { ...flag, parse: (value, before) => [...before, ...split(value)] }
}

/** A repeatable flag with one structured value per use; commas are part of the value. */
export function repeated<T>(
  placeholder: string,
  summary: string,
  parse: (text: string) => T,
  extras: FlagExtras = {},
): Flag<readonly T[]> {
  return {
    summary,
    placeholder,
    required: false,
    negatable: false,
    absent: [],
    ...extras,
    parse: (value, before) => [...before, parse(notEmpty(value))],
  }
}

function split(value: string): string[] {
  return value.split(',').map((part) => notEmpty(part.trim()))
}

/** Labels, "key=value": repeated, or joined by commas. */
export function labels(summary: string): Flag<Readonly<Record<string, string>>> {
  return {
    summary,
    placeholder: 'key=value',
    required: false,
    negatable: false,
    absent: {},
    parse: (value, before) =>
      checkLabels({ ...before, ...Object.fromEntries(split(value).map(parseLabel)) }),
  }
}

/** Key and value of "key=value". */
export function parseLabel(text: string): [key: string, value: string] {
  const at = text.indexOf('=')
  if (at <= 0) throw usageError(`"${text}" is not a label (key=value)`)
  return [text.slice(0, at), text.slice(at + 1)]
}

/** A switch that is off unless given. */
export function toggle(summary: string, extras: FlagExtras = {}): Flag<boolean> {
  return {
    summary,
    placeholder: '',
    required: false,
    negatable: false,
    absent: false,
    ...extras,
    parse: () => true,
  }
}

/** A switch that is on unless `--no-…` is given; the summary says what `--no-…` does. */
export function negatable(summary: string): Flag<boolean> {
  return { ...toggle(summary), negatable: true, absent: true }
}

/** A switch that stays as it is unless `--…` or `--no-…` is given; the summary is of `--no-…`. */
export function optionalToggle(
  summary: string,
  extras: FlagExtras = {},
): Flag<boolean | undefined> {
  return { ...negatable(summary), ...extras, absent: undefined, parse: () => true }
}

/** The same flag, without which the verb does not run. */
export function required<T>(flag: Flag<T>): Flag<Exclude<T, undefined>> {
  // A required flag is never absent, so the verb never gets `undefined`.
  return { ...flag, required: true } as Flag<Exclude<T, undefined>>
}

/** Refuses the flags of another mode, which would otherwise be ignored silently. */
export function refuseFlags(
  flags: Readonly<Record<string, unknown>>,
  names: readonly string[],
  reason: string,
): void {
  const given = names.find((name) => [flags[name]].flat().some(Boolean))
  if (given) throw usageError(`--${given.replace(/[A-Z]/g, '-$&').toLowerCase()} ${reason}`)
}
