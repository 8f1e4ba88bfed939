/** Serializes values as JSON that is safe to print on a terminal. */

/**
 * What `JSON.stringify` leaves unescaped although it can control a terminal, reorder text, or break
 * a YAML parser.
 */
export const UNSAFE_CHARACTER = /[\x7f-\x9f\p{Bidi_Control}\u2028\u2029\ufeff\ufffe\uffff]/u

/** A value as JSON, on one line unless it is indented. */
export function toJson(value: unknown, indent?: number): string {
  return JSON.stringify(value ?? null, null, indent).replace(
    new RegExp(UNSAFE_CHARACTER, 'gu'),
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}
