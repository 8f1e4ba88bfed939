import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { toYaml } from './yaml.ts'

/** What YAML 1.1 takes for true, false, nothing, numbers, times and merges. */
const WORDS = [
  'no',
  'No',
  'on',
  'OFF',
  'y',
  'N',
  'yes',
  'true',
  'null',
  '~',
  '',
  '=',
  '<<',
  '2024-01-02',
  '2001-12-14t21:59:43.10-05:00',
  '12:30:45',
  '190:20:30.15',
  '1:20',
  '1_000',
  '0o7',
  '010',
  '0b11',
  '0x1F',
  '1e3',
  '.5',
  '-.INF',
  '.nan',
  '+1',
  '685_230.15',
  'a\tb',
]

it.each(WORDS)(
  'YAML output quotes the ambiguous string %j, both as a value and as a key',
  async (word) => {
    const value = { value: word, [word]: [word] }
    const text = await toYaml(value)
    expect(text).toMatch(/^value: ".*"\n".*":\n {2}- ".*"\n$/)
    expect(parse(text, { version: '1.1' })).toEqual(value)
    expect(parse(text)).toEqual(value)
  },
)

it('YAML output does not quote unambiguous values', async () => {
  const value = {
    name: 'web',
    note: 'two\nlines\n',
    count: 3,
    ready: true,
    none: null,
    yesterday: 'n1',
  }

  expect(await toYaml(value)).toBe(
    'name: web\nnote: |\n  two\n  lines\ncount: 3\nready: true\nnone: null\nyesterday: n1\n',
  )
})
