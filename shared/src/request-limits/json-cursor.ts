/** Steps through JSON text without building values. It leaves syntax errors to `JSON.parse`. */

const SPACE = 0x20
const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
const CLOSE_ARRAY = 0x5d
const CLOSE_OBJECT = 0x7d

/** A position in JSON text. */
export interface Cursor {
  readonly text: string
  at: number
}

const isSeparator = (code: number): boolean => code <= SPACE || code === COMMA || code === COLON
const isClosing = (code: number): boolean => code === CLOSE_ARRAY || code === CLOSE_OBJECT

/** Moves to the next key or value. Returns false after leaving the current array or object. */
export function advance(cursor: Cursor): boolean {
  const { text } = cursor
  let { at } = cursor
  while (at < text.length && isSeparator(text.charCodeAt(at))) at++

  const hasNext = at < text.length && !isClosing(text.charCodeAt(at))
  cursor.at = hasNext ? at : at + 1
  return hasNext
}

/** Moves past a string, number or literal. */
export function skipToken(cursor: Cursor): void {
  const { at, text } = cursor
  cursor.at = text.charCodeAt(at) === QUOTE ? stringEnd(text, at) : literalEnd(text, at)
}

/** The text of the token between `start` and the cursor. Throws a SyntaxError for a bad escape. */
export function tokenFrom({ at, text }: Cursor, start: number): string {
  if (text.charCodeAt(start) !== QUOTE) return text.slice(start, at)

  const content = text.slice(start + 1, at - 1)
  return content.includes('\\') ? JSON.parse(text.slice(start, at)) : content
}

function stringEnd(text: string, start: number): number {
  const quote = text.indexOf('"', start + 1)
  if (quote < 0) return text.length
  if (text.charCodeAt(quote - 1) !== BACKSLASH) return quote + 1

  for (let at = start + 1; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === QUOTE) return at + 1
    if (code === BACKSLASH) at++
  }

  return text.length
}

function literalEnd(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (isSeparator(code) || isClosing(code)) return at
  }

  return text.length
}
