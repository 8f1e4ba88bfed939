import { describe, expect, it } from 'vitest'
import { type FilterGrammar, filterToCliCommand, parseFilter, toggleFilterTerm } from './filter.ts'

const grammar: FilterGrammar = {
  is: {
    short: { title: 'Short', where: 'status.phase=Degraded' },
    moving: { title: 'Moving', where: 'status.move.toNode!=' },
  },
  fields: { tenant: 'meta.tenant' },
}

describe('the filter text of a list', () => {
  it.each<[text: string, nameFilter: string, where: string[]]>([
    ['', '', []],
    ['  DB ', 'db', []],
    ['is:short tenant:shop db', 'db', ['status.phase=Degraded', 'meta.tenant=shop']],
    ['-is:short', '', ['status.phase!=Degraded']],
    ['-is:moving -tenant:shop', '', ['status.move.toNode=', 'meta.tenant!=shop']],
    ['tenant:shop|bank', '', ['meta.tenant=shop|bank']],
    ['spec.sizeBytes>=1TiB', '', ['spec.sizeBytes>=1TiB']],
  ])('%j is parsed into a name filter and field conditions', (text, nameFilter, where) => {
    expect(parseFilter(text, grammar)).toEqual({ nameFilter, where })
  })

  it.each(['is:shor', 'is:', 'tenant:', 'rack:a', 'is:toString', 'toString:x', 'two parts'])(
    '%j is reported as invalid, with an explanation',
    (text) => expect(parseFilter(text, grammar).problem).toMatch(/\.$/),
  )

  it('gains a term when the term is toggled on, and loses the term when it is toggled off', () => {
    expect(toggleFilterTerm('db', 'is:short')).toBe('is:short db')
    expect(toggleFilterTerm('is:short db', 'is:short')).toBe('db')
  })

  it('converts to a CLI command with shell quoting', () => {
    const filter = parseFilter("meta.name=a';rm db", grammar)
    expect(filterToCliCommand('volume', filter, '-spec.sizeBytes')).toBe(
      "keelson volume list --match=db --where 'meta.name=a'\\'';rm' --sort-by=-spec.sizeBytes",
    )
  })
})
