/**
 * Resolves the servers, CA and token to use. Flags override the environment, which overrides the
 * context file.
 */
import { hash } from 'node:crypto'
import { KeelsonError } from '@keelson/shared/errors'
import { readTextIn } from '../files/index.ts'
import type { Terminal } from '../terminal/index.ts'
import { type Context, type ContextFile, readContextFile } from './context-file.ts'

/** What the user said on the command line; absent keys were not given. */
export interface ContextFlags {
  /** Name of the context to take from the file. */
  readonly context?: string | undefined
  /** "host:port[,host:port]". */
  readonly server?: string | undefined
  readonly token?: string | undefined
  /** File with the token. */
  readonly tokenFile?: string | undefined
  /** File with the PEM of the authority. */
  readonly ca?: string | undefined
}

/** Whom to call and as whom. */
export interface Target {
  /** At least one. */
  readonly servers: readonly string[]
  /** The file for learned addresses; absent unless `servers` came from a context. */
  readonly addressBookPath?: string
  readonly authorityPem: string
  /** The context that `authorityPem` came from; absent if it was given directly. */
  readonly authoritySource?: { readonly path: string; readonly context: string }
  /** Absent for an anonymous caller. */
  readonly token?: string
  /** What the user should know before the call. */
  readonly warnings: readonly string[]
}

/**
 * Puts flags, KEELSON_SERVER, KEELSON_TOKEN, KEELSON_CA and the context file together. The file is
 * not read when nothing of it is needed. Raises INVALID_ARGUMENT when there is no server or no
 * authority, or when a file that is named cannot be read.
 */
export async function resolveTarget(flags: ContextFlags, terminal: Terminal): Promise<Target> {
  const { env } = terminal
  const server = givenServers(flags, terminal)
  const caPath = flags.ca ?? env.KEELSON_CA
  const given = await givenToken(flags, terminal)
  const complete = server && caPath && given && flags.context === undefined
  const file = complete ? undefined : await readContextFile(terminal)
  const context = file && selectContext(file, flags.context)
  if (flags.context !== undefined && context === undefined) {
    throw new KeelsonError('INVALID_ARGUMENT', '--context needs a context file, but none was found')
  }

  const servers = server ?? context?.servers ?? []
  if (servers.length === 0) {
    throw new KeelsonError('INVALID_ARGUMENT', 'no coordinator address is configured', {
      details: NO_SERVER,
    })
  }

  const authorityPem = caPath ? await readTextIn(terminal.directory, caPath) : context?.authorityPem
  if (!authorityPem) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `no CA certificate is configured for ${servers[0]}`,
      {
        details: ["pass the cluster's CA certificate (PEM) with --ca or KEELSON_CA"],
      },
    )
  }

  const token = firstLine(given || context?.session || context?.token || '')
  const leaks = file?.exposed && !given && token !== ''
  return {
    servers,
    ...(!server && file && { addressBookPath: addressBookPath(file, servers) }),
    authorityPem,
    ...(!caPath &&
      file &&
      context && { authoritySource: { path: file.path, context: context.name } }),
    ...(token ? { token } : {}),
    warnings: leaks
      ? [`${file.path} holds a token and others can read it; run: chmod 600 ${file.path}`]
      : [],
  }
}

/** A context that is pointed at other servers starts with an empty address book. */
function addressBookPath({ path }: ContextFile, servers: readonly string[]): string {
  return `${path}.coordinators-${hash('sha256', servers.join()).slice(0, 8)}`
}

/** The addresses in --server or KEELSON_SERVER, if either is set. */
export function givenServers(flags: ContextFlags, { env }: Terminal): string[] | undefined {
  const list = flags.server ?? env.KEELSON_SERVER
  return list ? list.split(',').map((each) => each.trim()) : undefined
}

/** The text of --token-file, --token or KEELSON_TOKEN, if one is set. */
export async function givenToken(
  flags: ContextFlags,
  terminal: Terminal,
): Promise<string | undefined> {
  if (flags.tokenFile) return readTextIn(terminal.directory, flags.tokenFile)
  return flags.token ?? terminal.env.KEELSON_TOKEN
}

/** What is pasted or saved often brings a line end along, and sometimes a note below. */
function firstLine(text: string): string {
  return text.trim().split('\n')[0]!.trim()
}

const NO_SERVER = [
  '`make run` starts a local coordinator and writes .keelson/config.yaml',
  'for a remote cluster, set KEELSON_CONFIG or pass --server, --ca and --token',
]

/** The named context, or the current one. Raises INVALID_ARGUMENT if there is none. */
export function selectContext(file: ContextFile, wanted: string | undefined): Context {
  const name = wanted ?? file.currentContext
  const context = file.contexts.find((each) => each.name === name)
  if (context) return context

  const known = file.contexts.map((each) => each.name).join(', ')
  throw new KeelsonError('INVALID_ARGUMENT', `${file.path} has no context "${name}"`, {
    details: [known ? `available contexts: ${known}` : 'the file defines no contexts'],
  })
}
