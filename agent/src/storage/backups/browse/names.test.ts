import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { escapeName, parsePath, quote } from './names.ts'

const PARTS = [
  'a',
  'ü',
  '日',
  '😀',
  '\\',
  '\\x41',
  '"',
  ' ',
  '\n',
  '\x1b',
  '\x9b',
  '\u202e',
  '!',
  '|',
]

it('any name becomes harmless text, which leads back to the same bytes', () => {
  const rng = seededRng(1)
  const below = (limit: number) => Math.floor(rng.next() * limit)
  const part = () => Buffer.from(rng.next() < 0.5 ? PARTS[below(PARTS.length)]! : [1 + below(255)])

  for (let round = 0; round < 2_000; round++) {
    const path = Buffer.concat([Buffer.from('/'), ...Array.from({ length: below(12) }, part)])
    const text = escapeName(path)

    expect(text).not.toMatch(/[\p{Cc}\p{Bidi_Control}\ufffd]/u)
    expect(parsePath(text)).toEqual(path)
    expect(quote(path)).toMatch(/^"([\w./:-]|\\x[\da-f]{2})*"$/)
  }
})

it('leaves names in any script as they are', () => {
  expect(escapeName(Buffer.from('Grüße 日本 😀.txt'))).toBe('Grüße 日本 😀.txt')
})
