import { readdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import { PAGES } from './index.ts'

it('names each style sheet of a page after that page, because it applies nowhere else', () => {
  const sheets = readdirSync(new URL('../../style/pages', import.meta.url))
  const possible = PAGES.map(({ name }) => `${name}.css`)

  expect(sheets).toContain('overview.css')
  expect(sheets.filter((sheet) => !possible.includes(sheet))).toEqual([])
})
