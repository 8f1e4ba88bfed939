import { KeelsonError } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { renderErrorJson } from '../errors/index.ts'
import { noPaint, printable } from './style.ts'
import { renderView } from './view.ts'

const CONTROLS = [...'\x1b\x7f\x85\x9b\u061c\u200f\u2028\u202e\u2066']

it.each(['json', 'yaml'] as const)(
  '-o %s escapes control characters, and the output parses back to the original value',
  async (format) => {
    for (const control of CONTROLS) {
      const json = { userData: `#!/bin/sh\n\\${control}2J é\n`, [control.repeat(300)]: [control] }
      const style = { format, headers: true, nowMs: 0, paint: noPaint }
      const text = await renderView({ json, names: [], human: () => '' }, style)

      expect(text).not.toContain(control)
      expect(format === 'json' ? JSON.parse(text) : parse(text)).toEqual(json)
    }
  },
)

it('control characters are escaped when an error is printed as JSON', () => {
  const error = new KeelsonError('NOT_FOUND', CONTROLS.join(''))
  expect(renderErrorJson(error)).toMatch(/^[ -~\n]+$/)
})

it('printable() joins lines with a space, and leaves other white space unchanged, however long it is', () => {
  const blanks = ' '.repeat(4_000_000)
  expect(printable(`a${blanks}b \r\n\n c`)).toBe(`a${blanks}b c`)
})
