import { expect, it } from 'vitest'
import { parseSize } from './quantity.ts'
import { decimalMemoryWarning, parseMemory, parseSizeInput } from './size-input.ts'

it.each(['4G', '4GB', '4g', '4 gb', '4gib', '4Gi', '4096M', '4096m', '4294967296'])(
  'reads the memory size %s as 4 GiB',
  (text) => {
    expect(parseMemory(text)).toBe(2 ** 32)
    expect(decimalMemoryWarning(text, 2 ** 32)).toBeUndefined()
  },
)

it.each(['16384M', '32768MB', '2048G'])(
  'reads the memory size %s in decimal units, with a warning that suggests binary units',
  (text) => {
    expect(parseMemory(text)).toBe(parseSize(text))
    expect(decimalMemoryWarning(text, parseMemory(text))).toMatch(/did you mean \d+[MG]iB/)
  },
)

it.each([
  ['4096', 'memory', '4096MiB'],
  ['64', 'memory', '64GiB'],
  ['1.5', 'memory', '1.5GiB'],
  ['500', 'capacity', '500GiB'],
  ['20480', 'capacity', '20480MiB'],
  ['10', 'volume', '10GiB'],
  ['100', 'rate', '100MiB'],
] as const)('refuses %s without a unit as a %s value, and suggests %s', (text, kind, likely) => {
  expect(() => parseSizeInput(text, kind)).toThrow(`did you mean ${likely}?`)
})

it.each(['0', '500B', '10G', '1048576'])(
  'accepts the unambiguous capacity %s as written',
  (text) => {
    expect(parseSizeInput(text, 'capacity')).toBe(parseSize(text))
  },
)
