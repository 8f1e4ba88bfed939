/**
 * Builds the package in dist/npm: the programs and client as modules, and the agent as one file per
 * thread, which can be packed into a Node executable. `build.ts DIRECTORY` builds only the agent,
 * in that directory, and `build.ts DIRECTORY --coordinator` only the other programs.
 */
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { type InputOptions, type OutputOptions, type Plugin, rolldown } from 'rolldown'
import { CLI_OPTIONS, CLI_SOURCE, DAEMON_OPTIONS, toAscii } from '../src/bundling/index.ts'

const ROOT = resolve(import.meta.dirname, '../..')
const PACKAGE = join(ROOT, 'dist/npm')
const PACKED: readonly string[] = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).files

/** Programs, and what they start as threads, by the names they have in the package. */
const MODULES: Readonly<Record<string, string>> = {
  coordinator: 'coordinator/src/main.ts',
  fencer: 'coordinator/src/nodes/fencer/main.ts',
  kubernetes: 'kubernetes/src/main.ts',
  'health-probe': 'coordinator/src/server/health-probe.ts',
  worker: 'coordinator/src/placement-worker/worker.ts',
  'etcd-lease-thread': 'coordinator/src/store/etcd/lease-thread.ts',
  'port-thread': 'shared/src/port/port-thread.ts',
  'lmdb-thread': 'coordinator/src/store/lmdb/thread.ts',
}

/** What works only as a file of its own. */
const FILES: Readonly<Record<string, string>> = {
  'pino-pretty': 'node_modules/pino-pretty/index.js',
}

const AGENT: Readonly<Record<string, string>> = {
  agent: 'agent/src/main.ts',
  'graphics-worker': 'agent/src/hardware/graphics-worker.ts',
}

/** An agent logs in nowhere, and has no use for what grpc-js loads for channelz and ORCA. */
const NOT_THE_AGENTS = ['ssh2', '@grpc/proto-loader']
/** Or one enumeration of a generated file would bring all messages of its service along. */
const WITHOUT_UNUSED_CLIENTS = { manualPureFunctions: ['makeGenericClientConstructor'] }

/** Code that finds a file by its own place is told the place that file has in the package. */
const places: Plugin = {
  name: 'places',
  transform: {
    filter: { id: /\/src\/.*\.ts$/, code: /import\.meta/ },
    handler(code, id) {
      const at = (path: string) => `new URL('${locate(path)}', import.meta.url)`
      return code
        .replace(/new URL\('(\.[^']*)', import\.meta\.url\)/g, (_, path: string) =>
          at(join(dirname(id), path)),
        )
        .replace(
          /import\.meta\.resolve\('@keelson\/(\w+)\/(.*?)'\)/g,
          (_, workspace: string, path: string) => at(join(ROOT, workspace, 'src', path)),
        )
        .replaceAll("'pino-pretty')", "'./pino-pretty.cjs')")
    },
  },
}

/** From what is built to a file of the project. */
function locate(file: string): string {
  const path = relative(ROOT, file)
  if (!path.endsWith('.ts')) {
    const isPacked = PACKED.some((one) => path === one || path.startsWith(`${one}/`))
    if (!isPacked) {
      throw new Error(`${path} is read at run time, and not among files of package.json`)
    }

    return `../../${path}${file.endsWith('/') ? '/' : ''}`
  }

  for (const [files, kind] of [
    [MODULES, 'js'],
    [AGENT, 'cjs'],
  ] as const) {
    for (const [name, source] of Object.entries(files)) {
      if (source === path) return `./${name}.${kind}`
    }
  }

  throw new Error(`${path} is started as a thread, and is not in build.ts`)
}

/** Packages whose code went into what was built. */
const bundled = new Set<string>()
const notes: Plugin = {
  name: 'notes',
  generateBundle(_, bundle) {
    for (const chunk of Object.values(bundle)) {
      for (const id of chunk.type === 'chunk' ? chunk.moduleIds : []) {
        const [directory] = /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(id) ?? []
        if (directory) bundled.add(directory)
      }
    }
  },
}

async function build(input: InputOptions, output: OutputOptions): Promise<void> {
  const plugins = [places, notes, input.plugins]
  const checks = { pluginTimings: false }
  await using bundle = await rolldown({ cwd: ROOT, platform: 'node', checks, ...input, plugins })
  await bundle.write({ chunkFileNames: '[name]-[hash].js', ...output })
}

/** Agents make no messages of JSON or of parts, which is a quarter of generated code. */
const withoutMakers: Plugin = {
  name: 'without-makers',
  transform: {
    order: 'pre',
    filter: { id: /\/shared\/src\/gen\/.*\.ts$/ },
    handler: (code) =>
      code.replace(/^ {2}(fromJSON|fromPartial|create)\b.*\n[\s\S]*?^ {2}\},\n/gm, ''),
  },
  renderChunk(_, { modules }) {
    // Libraries have methods of the same names.
    const ours = Object.entries(modules).filter(
      ([id]) => !relative(ROOT, id).includes('node_modules/'),
    )
    if (ours.some(([, { code }]) => /\.from(JSON|Partial)\(/.test(code ?? ''))) {
      this.error('fromJSON or fromPartial is used, and left out')
    }
  },
}

async function buildFiles(
  files: Readonly<Record<string, string>>,
  directory: string,
  external: InputOptions['external'] & {},
): Promise<void> {
  for (const [name, input] of Object.entries(files)) {
    const file = join(directory, `${name}.cjs`)
    // An agent keeps its text in memory. Names of functions stay, for the sake of stack traces.
    const minify = { compress: true, mangle: { keepNames: true } }
    await build(
      { input, external, treeshake: WITHOUT_UNUSED_CLIENTS, plugins: withoutMakers },
      { file, format: 'cjs', codeSplitting: false, minify },
    )
    writeFileSync(file, toAscii(readFileSync(file, 'utf8')))
  }
}

/** Text of a module with the client, and with all messages and enumerations of the API. */
function clientEntry(): string {
  const sources = globSync('shared/src/gen/keelson/v1/*.ts', { cwd: ROOT }).sort()
  const names = (pattern: RegExp) =>
    sources.flatMap((path) =>
      [...readFileSync(join(ROOT, path), 'utf8').matchAll(pattern)].map(([, name]) => name),
    )

  const api = "from '../../shared/src/api/index.ts'"
  return [
    "export * from '../../cli/src/library/index.ts'",
    "export { KeelsonError, type Code, type Reason } from '../../shared/src/errors/index.ts'",
    `export type { ${names(/^export interface (\w+) \{$/gm).join(', ')} } ${api}`,
    `export { ${names(/^export type (\w+) = typeof \1\[/gm).join(', ')} } ${api}\n`,
  ].join('\n')
}

/** Where the types of the client are from; what else its code imports is not in them. */
const TYPED = /\/(cli\/src\/library|shared\/src\/(api|client|errors|gen))\/|\/client\.ts$/

/** Generated code without what encodes messages. */
const onlyTypes: Plugin = {
  name: 'only-types',
  transform: {
    order: 'pre',
    filter: { id: /\/gen\/.*\.ts$/ },
    handler: (code) =>
      code
        .replace(/^export const \w+: MessageFns<\w+> = \{$[\s\S]*?^\};$/gm, '')
        .replace(
          /^export (interface|const) (\w+Service|Health|ServerReflection)(Server|Client)\b.*\{$[\s\S]*?^\}.*;?$/gm,
          '',
        ),
  },
}

async function buildPrograms(dir: string, input: Record<string, string>): Promise<void> {
  await build({ ...DAEMON_OPTIONS.input, input }, { dir, format: 'esm' })
  await build(
    { ...CLI_OPTIONS.input, input: CLI_SOURCE },
    { ...CLI_OPTIONS.output, dir, entryFileNames: 'keelson.cjs' },
  )
}

async function buildCoordinator(directory: string): Promise<void> {
  await buildPrograms(directory, MODULES)
  await buildFiles(FILES, directory, [])
  writeFileSync(join(directory, 'LICENSES.txt'), `${licences()}\n`)
}

async function buildPackage(): Promise<void> {
  const client = join(PACKAGE, 'client.ts')
  const output: OutputOptions = { dir: PACKAGE, format: 'esm' }
  rmSync(PACKAGE, { recursive: true, force: true })
  mkdirSync(PACKAGE, { recursive: true })
  writeFileSync(client, clientEntry())
  await buildPrograms(PACKAGE, { ...MODULES, client })

  // Checking types works without it.
  const { dts }: { dts(options: object): Plugin } = await import('rolldown-plugin-dts' as string)
  const external = (id: string, _: unknown, isResolved: boolean) => isResolved && !TYPED.test(id)
  const plugins = [onlyTypes, dts({ generator: 'oxc', dtsOnly: true, tsconfig: false })]
  const treeshake = { moduleSideEffects: false }
  await build({ input: { client }, plugins, external, treeshake }, output)
  rmSync(client)
  await buildFiles(AGENT, PACKAGE, NOT_THE_AGENTS)
  await buildFiles(FILES, PACKAGE, [])
  writeFileSync(join(PACKAGE, 'LICENSES.txt'), `${licences()}\n`)
}

/** The licences of what was taken in, one after another. */
function licences(): string {
  return [...bundled]
    .sort()
    .map((directory) => {
      const { name, version, license } = JSON.parse(
        readFileSync(join(directory, 'package.json'), 'utf8'),
      )

      const files = globSync('{LICEN[CS]E,NOTICE,COPYING}*', { cwd: directory }).sort()
      const texts = files.map((file) => readFileSync(join(directory, file), 'utf8').trim())
      return [`${name} ${version} (${license})`, ...texts].join('\n\n')
    })
    .join(`\n\n${'-'.repeat(80)}\n\n`)
}

const [, , directory, only] = process.argv
if (directory === undefined) await buildPackage()
else if (only === '--coordinator') await buildCoordinator(resolve(directory))
else await buildFiles(AGENT, resolve(directory), NOT_THE_AGENTS)
