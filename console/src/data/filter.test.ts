import { describe, expect, it } from 'vitest'
import { type FilterGrammar, filterToCliCommand, parseFilter, toggleFilterTerm } from './filter.ts'

const grammar: FilterGrammar = {
  is: {
    short: { title: 'Short', where: 'status.phase=Degraded' },
    moving: { title: 'Moving', where: 'status.move.toNode!=' },
  },
  fields: { tenant: 'meta.tenant' },
  addresses: { ip: 'status.address' },
}

describe('the filter text of a list', () => {
  it.each<[text: string, nameFilter: string, where: string[]]>([
    ['', '', []],
    ['  DB ', 'db', []],
    ['is:short tenant:shop db', 'db', ['status.phase=Degraded', 'meta.tenant=shop']],
    ['-is:short', '', ['status.phase!=Degraded']],
    ['-is:moving -tenant:shop', '', ['status.move.toNode=', 'meta.tenant!=shop']],
    ['tenant:shop|bank', '', ['meta.tenant=shop|bank']],
    ['env=Prod label:tier=a|b', '', ['meta.labels.env=Prod', 'meta.labels.tier=a|b']],
    ['10.1.0.2 cafe', 'cafe', ['status.address=10.1.0.2']],
    ['FD00::2', '', ['status.address=fd00::2']],
    ['spec.sizeBytes>=1TiB', '', ['spec.sizeBytes>=1TiB']],
  ])('%j is parsed into a name filter and field conditions', (text, nameFilter, where) => {
    expect(parseFilter(text, grammar)).toEqual({ nameFilter, where })
  })

  it.each([
    'is:shor',
    'is:',
    'tenant:',
    'rack:a',
    'is:toString',
    'toString:x',
    'two parts',
    '52:54:00:ab:00:01',
  ])('%j is reported as invalid, with an explanation', (text) =>
    expect(parseFilter(text, grammar).problem).toMatch(/\.$/),
  )

  it('asks for a label without a value with a selector', () => {
    expect(filterToCliCommand('vm', parseFilter('label:gpu', grammar), '')).toBe(
      'keelson vm list --selector=gpu',
    )
  })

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
