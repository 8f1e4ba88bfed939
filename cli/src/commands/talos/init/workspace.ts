/** What `talos init` has on this computer: the cluster's files, and the programs that it calls. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import { contextPaths, writePrivately } from '../../../context/index.ts'
import { readText } from '../../../files/index.ts'
import {
  readTalosConfig,
  type TalosConnection,
  withMaintenanceApi,
  withTalos,
} from '../../../talos/index.ts'
import type { Session } from '../../../verb/index.ts'
import type { NodeAddress } from './options.ts'

const CALL_MS = 30_000
/** Enough to push an image over a slow link. */
const PROGRAM_MS = 3_600_000
/** The variables with which skopeo and helm find registry logins, CAs and proxies. */
const INHERITED = /^(XDG_|HELM_|SSL_CERT_|DOCKER_CONFIG$|REGISTRY_AUTH_FILE$|(https?|no)_proxy$)/i

type FileName = 'kubeconfig' | 'secrets.yaml' | 'state.json' | 'talosconfig'
type Act<T> = (talos: TalosConnection) => Promise<T>

/** What earlier runs have decided and done. */
export interface InitState {
  readonly endpoint: string
  readonly controlPlanes: readonly string[]
  /** Nodes that were sent a configuration, and may be rebooting. */
  readonly configured: readonly string[]
  readonly isBootstrapped: boolean
}

/** The files are readable only by their owner. */
export interface Workspace {
  readonly name: string
  readonly directory: string
  path(file: FileName): string
  write(file: FileName, text: string): Promise<void>
  /** Undefined before the first change. */
  state(): InitState | undefined
  save(changes: Partial<InitState>): Promise<void>
  /** Returns the program's output. */
  run(program: string, ...args: readonly string[]): Promise<string>
  /** Connects with the cluster's credentials. */
  onNode<T>(node: NodeAddress, act: Act<T>): Promise<T>
  inMaintenance<T>(node: NodeAddress, act: Act<T>): Promise<T>
}

/** Creates no file yet. The directory is beside the CLI's context file. */
export async function openWorkspace({ terminal }: Session, name: string): Promise<Workspace> {
  const { env, homeDirectory, signal } = terminal
  const directory = join(dirname(contextPaths(terminal).at(-1)!), 'talos', name)
  const path = (file: FileName): string => join(directory, file)
  const limits = { signal, timeoutMs: CALL_MS }

  const runner = createLocalRunner()
  const variables: Record<string, string> = { HOME: homeDirectory }
  for (const [key, value] of Object.entries(env)) {
    if (INHERITED.test(key) && value) variables[key] = value
  }

  let state: InitState | undefined = existsSync(path('state.json'))
    ? JSON.parse(await readText(path('state.json')))
    : undefined

  return {
    name,
    directory,
    path,
    write: (file, text) => writePrivately(path(file), text),
    state: () => state,
    save(changes) {
      const empty = { endpoint: '', controlPlanes: [], configured: [], isBootstrapped: false }
      state = { ...empty, ...state, ...changes }
      return writePrivately(path('state.json'), `${JSON.stringify(state, undefined, 2)}\n`)
    },
    async run(file, ...args) {
      const command = { args, env: variables, file, signal, timeoutMs: PROGRAM_MS }
      return (await runner.run(command)).stdout
    },
    async onNode({ endpoint, host }, act) {
      const target = readTalosConfig(await readText(path('talosconfig')), { node: host })
      return withTalos({ ...target, endpoints: [endpoint], node: undefined }, limits, act)
    },
    inMaintenance: ({ endpoint }, act) => withMaintenanceApi(endpoint, limits, act),
  }
}

/** An error as one line, with what the failed program has printed. */
export function describeFailure(error: unknown): string {
  return [errorChain(error), ...KeelsonError.from(error).details].join('; ')
}
