import { expect, it } from 'vitest'
import { defineProgram, helpOf, parseFlags, repeated } from './command-line.ts'

const program = () =>
  defineProgram({ name: 'd', summary: 'Serves', usages: ['run', 'stop NAME'], notes: 'A note.' })
    .option('--data <DIR>', 'data directory', '/d')
    .option('--label <LABEL>', 'a label', repeated)
    .option('--check', 'check')

it('accepts flags before and after the command, and collects a repeated flag', () => {
  expect(parseFlags(program(), ['--label', 'a', 'stop', '--label=--b', 'n1', '--check'])).toEqual({
    values: { data: '/d', label: ['a', '--b'], check: true },
    positionals: ['stop', 'n1'],
  })
})

it.each([
  ['run --data --check', '--data needs a value'],
  ['run --data', "option '--data <DIR>' argument missing"],
  ['run --dta x', "unknown option '--dta' (Did you mean --data?)"],
])('refuses "%s"', (line, message) => {
  expect(() => parseFlags(program(), line.split(' '))).toThrow(
    expect.objectContaining({ code: 'INVALID_ARGUMENT', message }),
  )
})

it('prints every usage, each flag with its default, and the notes', () => {
  expect(helpOf(program())).toMatch(
    /^Usage: d run\n {7}d stop NAME\n.*--data <DIR> +data directory \(default: "\/d"\).*\n\nA note\.\n$/s,
  )
})
