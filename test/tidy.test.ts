/**
 * Project rules that the compiler and the linters do not check, such as import directions, cycles
 * and pure modules. If a rule is wrong, change it in test/tidy and give the reason.
 */
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import {
  codeOf,
  cyclesOf,
  importEdges,
  importsOf,
  RULES,
  readSources,
  sourceOf,
  wrongDirection,
} from './tidy/index.ts'

const ROOT = fileURLToPath(new URL('..', import.meta.url))
const sources = readSources(ROOT)
const code = sources.filter(({ path }) => /\.tsx?$/.test(path))
const imports = code.flatMap(importsOf)

describe('every file', () => {
  it.each(RULES)('$name', ({ applies, offences }) => {
    const seen = sources.filter(applies)
    expect(seen.length, 'files the rule looks at').toBeGreaterThan(0)
    const found = seen.flatMap((source) => offences(source).map((what) => `${source.path}:${what}`))
    expect(found).toEqual([])
  })
})

describe('imports', () => {
  it('follow the allowed dependency direction', () => {
    const wrong = imports.flatMap((one) => {
      const why = wrongDirection(one)
      return why === undefined ? [] : `${one.from.path} imports ${one.specifier}: ${why}`
    })

    expect(imports.length).toBeGreaterThan(500)
    expect(wrong).toEqual([])
  })

  it('resolve to existing files', () => {
    const paths = new Set(code.map(({ path }) => path))
    const missing = imports.filter(
      ({ target }) => target !== undefined && !target.includes('/gen/') && !paths.has(target),
    )

    expect(missing.map(({ from, specifier }) => `${from.path} imports ${specifier}`)).toEqual([])
  })

  it('have no cycles, between files or between modules, not even of types', () => {
    const { files, modules } = importEdges(imports)
    expect(cyclesOf(files)).toEqual([])
    expect(cyclesOf(modules)).toEqual([])
  })
})

describe('every directory of a module', () => {
  it('has an index.ts, or a main.ts', () => {
    const directories = new Set(
      code
        .filter(({ module }) => module !== '')
        .map(({ path }) => path.slice(0, path.lastIndexOf('/'))),
    )

    const doors = new Set(code.map(({ path }) => path))
    const closed = [...directories].filter(
      (path) => !doors.has(`${path}/index.ts`) && !doors.has(`${path}/main.ts`),
    )

    expect(closed).toEqual([])
  })
})

describe('the source code checks', () => {
  const decide = 'coordinator/src/kinds/x.ts'
  const offences: [rule: string, path: string, text: string][] = [
    ['a pure module', decide, 'const now = Date.now()'],
    ['a pure module', decide, `const id = \`\${Math.random()}\``],
    ['a pure module', decide, "import { readFile } from 'node:fs'"],
    ['a pure module', decide, 'await nothing'],
    ['a pure module', 'agent/src/storage/volumes/plan.ts', 'setTimeout(f, 1)'],
    ['a line', decide, `// ${'x'.repeat(100)}`],
    ['a line', decide, `const x = ${'x'.repeat(100)}`],
    ['no literal', decide, 'const x = { ...{ a, b: [1] }, c }'],
    ['no literal', decide, 'f(...[a, b])'],
    ['no literal', decide, 'const x = [\n  ...([a, b] as const),\n]'],
    ['no literal', 'console/src/x.tsx', "<p>It's <Row {...{ a, b }} /></p>"],
    ['an index.ts', 'coordinator/src/kinds/index.ts', "export * from './x.ts'"],
    ['a spec or status', decide, 'const { state } = item.status as Seen'],
    ['a markdown', 'docs/x.md', 'no title'],
    ['a markdown', 'docs/x.md', '# One\n\n# Two\n'],
    ['what is left', decide, `// TO${'DO'}: later`],
    ['no file names', 'Makefile', `cd /wo${'rk'}/main`],
  ]

  it.each(offences)('"%s…" reports a violation in %s', (name, path, text) => {
    const rule = RULES.find((one) => one.name.startsWith(name))!
    const source = sourceOf(path, text)
    expect(rule.applies(source)).toBe(true)
    expect(rule.offences(source)).not.toEqual([])
  })

  const fine: [rule: string, path: string, text: string][] = [
    ['a pure module', decide, "// Date.now() is for others.\nconst text = 'await'"],
    ['a pure module', decide, 'new Date(at).toISOString()'],
    ['a pure module', 'agent/src/storage/volumes/executor.ts', 'await work()'],
    ['no literal', decide, 'const x = [...[a, b].map(f), ...([a] as const).map(f)]'],
    ['no literal', decide, 'const x = { ...(a && { a }), ...(b ? { b } : {}) }'],
    ['no literal', decide, 'const f = (...[a, b]) => a + b'],
    ['no file names', 'Makefile', 'make work/of/art'],
    ['a line', decide, `const x = '${'x'.repeat(100)}'`],
    ['a markdown', 'docs/x.md', '# One\n\n```sh\n# a comment\n```\n'],
    ['what is left', decide, `// TO${'DO'}(ada): later`],
  ]

  it.each(fine)('"%s…" reports no violation in %s', (name, path, text) => {
    const rule = RULES.find((one) => one.name.startsWith(name))!
    const source = sourceOf(path, text)
    expect(rule.applies(source) ? rule.offences(source) : []).toEqual([])
  })

  const directions: [from: string, specifier: string, wrong: boolean][] = [
    ['shared/src/grpc/x.ts', '@keelson/shared/errors', true],
    ['shared/src/model/x.ts', '../gen/keelson/v1/node.ts', true],
    ['shared/src/codec/x.ts', '../gen/keelson/v1/node.ts', false],
    ['agent/src/connection/session/x.ts', '@keelson/coordinator/state', true],
    ['agent/src/connection/session/x.ts', '../../../coordinator/src/state/index.ts', true],
    ['agent/src/connection/session/x.ts', '@keelson/shared/errors', false],
    ['agent/src/connection/session/x.ts', '@keelson/shared/src/errors/index.ts', true],
    ['agent/src/connection/session/x.ts', '@keelson/test/programs', true],
    ['agent/src/storage/pools/x.ts', 'node:child_process', true],
    ['agent/src/vms/x.ts', '../hardware/index.ts', false],
    ['agent/src/hardware/x.ts', '../vms/index.ts', true],
    ['agent/src/reconcile/x.ts', '../storage/volumes/index.ts', true],
    ['agent/src/storage/drbd/x.ts', '../pools/index.ts', false],
    ['agent/src/storage/drbd/x.ts', '../pools/errno.ts', true],
    ['agent/src/unlisted/x.ts', '../config/index.ts', true],
    ['shared/src/exec/x.ts', 'node:child_process', false],
    ['coordinator/src/kinds/x.ts', '../state/index.ts', false],
    ['coordinator/src/kinds/x.ts', '../state/table.ts', true],
    ['coordinator/src/kinds/x.ts', '../store/commit/index.ts', true],
    ['coordinator/src/state/x.ts', '../placement/index.ts', true],
    ['coordinator/src/store/commit/x.ts', '../../testing/index.ts', true],
    ['coordinator/src/store/commit/x.test.ts', '../../testing/index.ts', false],
    ['coordinator/src/server/terms.ts', '../api/index.ts', false],
    ['coordinator/src/auth/x.ts', '../server/terms.ts', true],
    ['coordinator/src/main.ts', './server/terms.ts', false],
    ['test/sim/main.ts', '@keelson/coordinator/state', false],
  ]

  it.each(directions)('%s importing %s is wrong: %s', (from, specifier, wrong) => {
    const [found] = importsOf(sourceOf(from, `import type { X } from '${specifier}'`))
    expect(found?.specifier).toBe(specifier)
    expect(wrongDirection(found!) !== undefined).toBe(wrong)
  })

  it('find every form of import, and ignore text that only looks like an import', () => {
    const text = [
      "import './a.ts'",
      "import {\n  b,\n} from './b.ts'",
      "export * from './c.ts'",
      "const d = await import('./d.ts')",
      "new Worker(new URL('./e.ts', import.meta.url))",
      "// import './f.ts'",
      'const g = "import \'./g.ts\'"',
    ].join('\n')

    const found = importsOf(sourceOf('shared/src/x/y.ts', text)).map(({ specifier }) => specifier)
    expect(found).toEqual(['./a.ts', './b.ts', './c.ts', './d.ts', './e.ts'])
  })

  it('find import cycles', () => {
    const edges = new Map([
      ['a', new Set(['b'])],
      ['b', new Set(['c', 'd'])],
      ['c', new Set(['a'])],
      ['d', new Set<string>()],
    ])

    expect(cyclesOf(edges)).toEqual(['a → b → c → a'])
  })

  it('distinguish code from comments and strings', () => {
    const cases: [text: string, code: string][] = [
      ["a('b') // c", "a(' ')     "],
      ['/* a */ b', '        b'],
      [`\`a \${b + \`c \${d}\`} e\` + f`, `\`  \${b + \`  \${d}\`}  \` + f`],
      ["x = /[/']/.test('y')", "x = /    /.test(' ')"],
      ['a / b / c', 'a / b / c'],
      ["'it\\'s' + x", "'     ' + x"],
    ]

    for (const [text, expected] of cases) expect(codeOf(text)).toBe(expected)
  })
})
