/** Per-file lint rules. Each returns its violations, with line numbers where they apply. */
import { codeOf, type Source } from './source.ts'

export interface Rule {
  readonly name: string
  readonly applies: (source: Source) => boolean
  /** "12: what is wrong", one per offence. */
  readonly offences: (source: Source) => string[]
}

const isTypeScript = ({ path }: Source) => path.endsWith('.ts')
const isProduct = (source: Source) => isTypeScript(source) && source.kind === 'product'

/** Offences of every line of the code that matches; comments and strings do not count. */
function linesOfCode(pattern: RegExp, what: string): Rule['offences'] {
  return ({ text }) =>
    codeOf(text)
      .split('\n')
      .flatMap((line, index) => (pattern.test(line) ? `${index + 1}: ${what}` : []))
}

function linesOfText(pattern: RegExp, what: string): Rule['offences'] {
  return ({ text }) =>
    text.split('\n').flatMap((line, index) => (pattern.test(line) ? `${index + 1}: ${what}` : []))
}

const LONGEST_LINE = 100

/** Code without time, chance or I/O: three modules, and the planners of the agent. */
const PURE =
  /^coordinator\/src\/(state|operations|kinds|placement)\/|^agent\/src\/storage\/volumes\/(plan[\w-]*|step|view|observed-items)\.ts$/

const IMPURE_CODE = new RegExp(
  [
    String.raw`\bDate\.now\b`,
    String.raw`\bnew Date\(\)`,
    String.raw`\bMath\.random\b`,
    String.raw`\brandomUUID\b`,
    String.raw`\b(setTimeout|setInterval|setImmediate|queueMicrotask)\b`,
    String.raw`\bperformance\.`,
    String.raw`\bprocess\.`,
    String.raw`\b(await|async)\b`,
  ].join('|'),
)

const IMPURE_IMPORT =
  /from '(node:(?!net|path)|@grpc|pino|@keelson\/shared\/(exec|grpc|logging|pki|runtime|api))/

/** A pattern that does not contain what it looks for: "|" stands between the halves of a word. */
function hidden(...patterns: readonly string[]): RegExp {
  return new RegExp(patterns.map((pattern) => `(${pattern.replaceAll('|', '')})`).join('|'))
}

const MACHINES = hidden(
  String.raw`\B/wo|rk/`,
  String.raw`\B/ho|me/[a-z]`,
  String.raw`registry\.np|mjs`,
  'np|mmirror',
  'nex|us/repository',
)

const UNOWNED = hidden(String.raw`\bTO|DO\b(?!\([a-z][\w-]*\): )`, String.raw`\bFIX|ME\b`)

/** Every rule about single files. */
export const RULES: readonly Rule[] = [
  {
    name: 'a pure module knows neither time, chance nor I/O',
    applies: (source) => isProduct(source) && PURE.test(source.path),
    offences: (source) => [
      ...linesOfCode(IMPURE_CODE, 'is not pure')(source),
      ...linesOfText(IMPURE_IMPORT, 'imports what is not pure')(source),
    ],
  },
  {
    name: 'a test waits for its property, or would pass although that fails',
    applies: isTypeScript,
    offences: linesOfCode(/^\s*fc\.assert\(/, 'is not awaited'),
  },
  {
    name: `a line has at most ${LONGEST_LINE} columns, unless a text makes it longer`,
    applies: isTypeScript,
    offences: longLines,
  },
  {
    name: 'no literal is spread: that hides its size and turns off the check for excess properties',
    applies: ({ path }) => /\.tsx?$/.test(path),
    offences: spreadLiterals,
  },
  {
    name: 'an index.ts or main.ts begins by saying what the module is for',
    applies: ({ path }) => /\/src\/(.*\/)?(index|main)\.ts$/.test(path),
    offences: ({ text }) =>
      /^(#!.*\n)?\/\*\*[^*]/.test(text) ? [] : ['1: no comment that states the purpose'],
  },
  {
    name: 'a spec or status is decoded, not cast',
    applies: (source) =>
      isProduct(source) && /^(agent|coordinator)\/|\/node-items\//.test(source.path),
    // The exceptions are casts of stored records, not of node items.
    offences: linesOfCode(
      /\b(spec|status)( \?\? \{\})?[)!]* as (?!const|never|unknown as VolumeStatus)/,
      'use decodeItem',
    ),
  },
  {
    name: 'a markdown file has exactly one title',
    applies: ({ path }) => path.endsWith('.md'),
    offences: ({ text }) => {
      const titles = text.replace(/^```[\s\S]*?^```/gm, '').match(/^# .+$/gm) ?? []
      return titles.length === 1 ? [] : [`1: ${titles.length} titles`]
    },
  },
  {
    name: 'what is left to do has an owner',
    applies: isTypeScript,
    offences: linesOfText(UNOWNED, 'nobody owns this'),
  },
  {
    name: 'no file names a machine it was written on, nor where packages came from',
    applies: () => true,
    offences: linesOfText(MACHINES, 'names a machine'),
  },
]

/** A literal that only begins the operand, as in `...[a, b].map(f)`, is not spread itself. */
function spreadLiterals({ path, text }: Source): string[] {
  // `codeOf` would take an apostrophe between JSX tags for a quote.
  const code = path.endsWith('.tsx') ? text : codeOf(text)
  return [...code.matchAll(/\.\.\.(\(\s*)?(?=[[{])/g)].flatMap((match) => {
    const rest = code.slice(endOfBrackets(code, match.index + match[0].length))
    const end = match[1]
      ? /^\s*((as|satisfies) [^()]+)?\)\s*[,)\]}]/
      : /^\s*([,\]}]|\)(?!\s*(=>|:)))/
    if (!end.test(rest)) return []
    return `${code.slice(0, match.index).split('\n').length}: write its members in place`
  })
}

/** The index after the bracket that closes the one at `start`. */
function endOfBrackets(code: string, start: number): number {
  let depth = 0
  for (let at = start; at < code.length; at++) {
    if ('[{'.includes(code[at]!)) depth++
    else if (']}'.includes(code[at]!) && --depth === 0) return at + 1
  }

  return code.length
}

function longLines({ text }: Source): string[] {
  const code = codeOf(text).split('\n')
  return text.split('\n').flatMap((line, index) => {
    const columns = [...line].length
    if (columns <= LONGEST_LINE) return []

    // The formatter breaks code and leaves texts whole: without its texts, a line must fit.
    const isComment = /^\s*(\/\/|\/?\*)/.test(line)
    const short = isComment ? line : line.replace(/`.*`|'[^']*'|"[^"]*"|\/.*\//g, '')
    const inText = !isComment && code[index]!.trim().length <= LONGEST_LINE / 2
    return [...short].length > LONGEST_LINE && !inText ? `${index + 1}: ${columns} columns` : []
  })
}
