/** Checks the allowed import directions between modules. */
import { posix } from 'node:path'
import { codeOf, moduleOf, type Source } from './source.ts'

/** What a file imports. */
export interface Import {
  readonly from: Source
  /** As it is written: "../state/index.ts", "@keelson/shared/errors", "node:fs". */
  readonly specifier: string
  /** Path of the file, for relative imports. */
  readonly target: string | undefined
  /** It is not loaded but started, as a thread. */
  readonly started: boolean
}

/** Static and dynamic imports, re-exports, and `new URL('./x.ts', import.meta.url)`. */
const SPECIFIER = /\b(?:from|import)\s+(?=['"])|\bimport\(\s*(?=['"])|\bnew URL\(\s*(?=['"])/g

/** Every import of a TypeScript file. */
export function importsOf(source: Source): Import[] {
  const text = source.path.endsWith('.tsx') ? importLines(source.text) : source.text
  const code = codeOf(text)
  return [...code.matchAll(SPECIFIER)].flatMap((match) => {
    const open = match.index + match[0].length
    const specifier = text.slice(open + 1, text.indexOf(text[open]!, open + 1))
    const started = match[0].startsWith('new URL')
    if (!specifier.startsWith('.')) return { from: source, specifier, target: undefined, started }

    const target = posix.normalize(posix.join(posix.dirname(source.path), specifier))

    // A URL of something else than code (a directory of test data) is no import.
    return /\.tsx?$/.test(target) ? { from: source, specifier, target, started } : []
  })
}

/** Between tags apostrophes are no quotes, so only whole lines of imports are read. */
function importLines(text: string): string {
  return (text.match(/^(import|export)\b[^']*'[^']+'$/gm) ?? []).join('\n')
}

/** Modules of the coordinator with the modules each may use; files outside modules may use all. */
const COORDINATOR: Readonly<Record<string, readonly string[]>> = {
  config: ['telemetry/audit', 'store'],
  state: [],
  store: [],
  placement: ['state'],
  operations: ['state'],
  kinds: ['operations', 'placement', 'state'],
  'store/commit': ['kinds', 'state', 'store'],
  'auth/oidc': ['kinds', 'state'],
  'telemetry/audit': ['store/commit', 'kinds', 'state'],
  'auth/authority': ['store/commit', 'state'],
  'store/archive': ['auth/authority', 'store/commit', 'kinds', 'state', 'store'],
  'telemetry/metrics-history': ['state'],
  'store/uploads': [],
  'api/kubernetes-client': [],
  'nodes/fencer': [],
  'nodes/power': ['store/commit', 'kinds'],
  'nodes/forwarding': [],
  'nodes/relay': [],
  'nodes/dispatch': ['store/commit', 'kinds', 'telemetry/metrics-history', 'state'],
  'nodes/archive': ['nodes/dispatch', 'store/archive', 'store/commit', 'state', 'store'],
  'store/cluster-backups': ['config', 'kinds', 'store', 'store/uploads'],
  controllers: [
    'placement-worker',
    'store/cluster-backups',
    'store/uploads',
    'store/commit',
    'nodes/dispatch',
    'nodes/relay',
    'kinds',
    'telemetry/metrics-history',
    'state',
    'store',
  ],
  'telemetry/findings': ['nodes/archive', 'nodes/dispatch', 'kinds', 'state'],
  'telemetry/notifications': ['store/commit', 'kinds', 'state'],
  'telemetry/metrics': ['api', 'telemetry/findings', 'kinds', 'state', 'store'],
  'placement-worker': ['placement', 'state'],
  api: [
    'nodes/archive',
    'store/archive',
    'store/cluster-backups',
    'placement-worker',
    'telemetry/audit',
    'auth/oidc',
    'auth/authority',
    'store/commit',
    'controllers',
    'nodes/dispatch',
    'telemetry/findings',
    'telemetry/notifications',
    'kinds',
    'placement',
    'state',
    'nodes/forwarding',
    'nodes/relay',
    'api/kubernetes-client',
    'nodes/power',
    'telemetry/metrics-history',
    'store',
    'store/uploads',
  ],
}

/** The agent's folders, lowest first. Each may import only from those before it. */
const AGENT_LAYERS: readonly string[] = [
  'config',
  'processes',
  'nftables',
  'ledger',
  'reconcile',
  'connection',
  'storage',
  'hardware',
  'networks',
  'vms',
  'drivers',
  'agent',
  'sim',
]

/** Files that may do what others may not. */
const MAY_IMPORT: readonly {
  readonly what: RegExp
  readonly only: RegExp
  readonly why: string
}[] = [
  {
    what: /^(node:child_process|ssh2)$/,
    only: /^shared\/src\/exec\//,
    why: 'only shared/src/exec starts processes',
  },
  {
    what: /\/gen\/model\//,
    only: /^shared\/src\/(model|codec)\//,
    why: 'generated domain types are those of shared/src/model',
  },
  {
    what: /\/gen\/(?!model\/)/,
    only: /^shared\/src\/(codec|grpc|web|[a-z]+-api|api)\//,
    why: 'generated code stays behind codec, grpc and the api modules',
  },
  { what: /^pino/, only: /^shared\/src\/logging\//, why: 'only shared/src/logging knows pino' },
  {
    what: /^lmdb$/,
    only: /^coordinator\/src\/store\//,
    why: 'only coordinator/src/store knows lmdb',
  },
]

/** Second doors of modules: what a pure planner may know of a module that is not pure itself. */
const DOORS = new Set(['agent/src/storage/pools/driver.ts'])

/** Why an import of the product, or of the help of its tests, is wrong; undefined if it is not. */
export function wrongDirection({ from, specifier, target }: Import): string | undefined {
  const restricted = MAY_IMPORT.find(
    ({ what, only }) => what.test(specifier) && !only.test(from.path) && from.kind === 'product',
  )
  if (restricted) return restricted.why
  if (target !== undefined) return wrongRelative(from, target)

  const own = /^@keelson\/([a-z]+)(.*)$/.exec(specifier)
  if (!own) return undefined

  const [, workspace = '', rest = ''] = own
  if (from.workspace === 'shared') return 'shared uses no other workspace, and itself by paths'

  if (from.workspace !== 'test' && workspace !== 'shared') {
    return 'programs use shared and never each other; nobody uses test'
  }

  // A module may have help for tests, which is no part of what it offers programs.
  const module = from.workspace === 'test' ? rest.replace(/(?<=.)\/testing$/, '') : rest
  return module === `/${moduleOf(`${workspace}/src${module}/index.ts`)}`
    ? undefined
    : 'a package is entered by one of its modules'
}

const ASSEMBLY = /^coordinator\/src\/(server\/|main\.ts$)/

function wrongRelative(from: Source, target: string): string | undefined {
  if (from.workspace !== 'test' && !target.startsWith(`${from.workspace}/src/`)) {
    return 'a relative import stays in its workspace'
  }

  if (from.kind !== 'product') return undefined

  if (target.startsWith('coordinator/src/server/') && !ASSEMBLY.test(from.path)) {
    return 'server assembles the other modules, so they do not import it'
  }

  const module = moduleOf(target)
  if (module === '' || module === from.module) return undefined
  if (module === 'testing') return 'the product does not use the help of its tests'

  if (!target.endsWith('/index.ts') && module !== 'gen' && !DOORS.has(target)) {
    return 'a module is entered by its index.ts'
  }

  if (from.workspace === 'agent' && from.module !== '') return wrongLayer(from.module, module)
  if (from.workspace !== 'coordinator' || from.module === '') return undefined
  if (COORDINATOR[from.module]?.includes(module)) return undefined
  return `${from.module} may use ${COORDINATOR[from.module]?.join(', ') || 'no other module'}`
}

function wrongLayer(from: string, to: string): string | undefined {
  const layerOf = (module: string) => AGENT_LAYERS.indexOf(module.split('/')[0]!)
  const unknown = [from, to].find((module) => layerOf(module) < 0)
  if (unknown !== undefined) return `${unknown} is not listed in AGENT_LAYERS`
  return layerOf(to) > layerOf(from) ? `${to} is a higher layer than ${from}` : undefined
}

/** Groups of names that reach each other along the edges, each as one line "a → b → a". */
export function cyclesOf(edges: ReadonlyMap<string, ReadonlySet<string>>): string[] {
  const found: string[] = []
  const done = new Set<string>()
  const path: string[] = []

  function visit(name: string): void {
    const at = path.indexOf(name)
    if (at >= 0) {
      found.push([...path.slice(at), name].join(' → '))
      return
    }

    if (done.has(name)) return

    path.push(name)
    for (const next of edges.get(name) ?? []) visit(next)
    path.pop()
    done.add(name)
  }

  for (const name of edges.keys()) visit(name)
  return found
}

/** The module of a kind that a file is in. */
function kindOf(path: string): string | undefined {
  return /^coordinator\/src\/kinds\/((backups|cluster|networks|storage|vms)\/)?[a-z-]+(?=\/)/.exec(
    path,
  )?.[0]
}

/** Edges between files, and between the modules of a workspace. Type imports count as well. */
export function importEdges(imports: readonly Import[]): {
  readonly files: Map<string, Set<string>>
  readonly modules: Map<string, Set<string>>
} {
  const files = new Map<string, Set<string>>()
  const modules = new Map<string, Set<string>>()
  const add = (edges: Map<string, Set<string>>, from: string, to: string) =>
    edges.set(from, (edges.get(from) ?? new Set()).add(to))

  for (const { from, target, started } of imports) {
    if (target === undefined || started) continue

    add(files, from.path, target)

    const [workspace] = target.split('/')
    const module = moduleOf(target)
    const isModule = module !== '' && from.module !== '' && from.module !== module
    // Tests, and the help of tests, look into modules that use theirs.
    if (isModule && from.kind === 'product') {
      add(modules, `${from.workspace}/${from.module}`, `${workspace}/${module}`)
    }

    const [own, other] = [kindOf(from.path), kindOf(target)]
    if (own && other && own !== other && from.kind === 'product') add(modules, own, other)
  }

  return { files, modules }
}
