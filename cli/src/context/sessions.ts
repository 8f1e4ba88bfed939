/** Saves the credentials from `keelson login` and `cluster init` in the context file. */
import { existsSync } from 'node:fs'
import { mkdir, realpath } from 'node:fs/promises'
import { dirname } from 'node:path'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { readText, readTextIn } from '../files/index.ts'
import type { Terminal } from '../terminal/index.ts'
import { type Context, type ContextFile, contextPaths, readContextFile } from './context-file.ts'
import { type ContextFlags, givenServers, selectContext } from './resolve.ts'

/** A context that is in a file, or will be added to it. */
export interface SessionContext extends Context {
  readonly path: string
}

/** The context that the flags name, by its name or a server. Without either, the current one. */
function existingContext(
  file: ContextFile,
  name: string | undefined,
  servers: readonly string[] | undefined,
): Context | undefined {
  if (!servers) return selectContext(file, name)

  const matching = file.contexts.filter((one) =>
    servers.every((server) => one.servers.includes(server)),
  )
  if (name !== undefined) return matching.find((one) => one.name === name)
  return matching.find((one) => one.name === file.currentContext) ?? matching[0]
}

/** Finds or defines the context to sign in to. Raises INVALID_ARGUMENT. */
export async function sessionContext(
  flags: ContextFlags,
  terminal: Terminal,
): Promise<SessionContext> {
  const paths = contextPaths(terminal)
  const file = paths.some((one) => existsSync(one)) ? await readContextFile(terminal) : undefined
  const path = file?.path ?? paths.at(-1)!
  const servers = givenServers(flags, terminal)
  const existing = file && existingContext(file, flags.context, servers)
  const caPath = flags.ca ?? terminal.env.KEELSON_CA
  const authorityPem = caPath
    ? await readTextIn(terminal.directory, caPath)
    : existing?.authorityPem
  if (existing && authorityPem) return { ...existing, authorityPem, path }

  if (!servers || !authorityPem) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      "the cluster's address or CA certificate is missing",
      {
        details: ['the first time, run: keelson login --server HOST:PORT --ca FILE'],
      },
    )
  }

  const name = flags.context ?? servers[0]!
  if (file?.contexts.some((one) => one.name === name)) {
    throw new KeelsonError('INVALID_ARGUMENT', `context "${name}" in ${path} has other servers`, {
      details: ['pass --context with a new name'],
    })
  }

  return { name, servers, authorityPem, token: '', path }
}

/** Stores a session and makes its context current, or removes it. Keeps the rest of the file. */
export async function saveSession(
  context: SessionContext,
  session: string | undefined,
): Promise<void> {
  const { Document, parseDocument } = await import('yaml')
  const { authorityPem, name, path, servers } = context
  const document = existsSync(path)
    ? parseDocument(await readText(path))
    : new Document({ currentContext: name, contexts: [] })

  const entries: readonly { readonly name?: string }[] = document.toJS().contexts
  const index = entries.findIndex((one) => (one.name ?? '') === name)
  if (index < 0) document.addIn(['contexts'], document.createNode({ name, servers }))

  const entry = ['contexts', index < 0 ? entries.length : index]
  if (session === undefined) {
    document.deleteIn([...entry, 'session'])
  } else {
    document.setIn([...entry, 'authority'], authorityPem)
    document.setIn([...entry, 'session'], session)
    document.set('currentContext', name)
  }

  await writePrivately(path, document.toString())
}

/** How to reach a cluster, and as whom. */
export type Credentials = Pick<Context, 'authorityPem' | 'servers' | 'token'>

/**
 * Makes a cluster's context current, and adds it if the file has none for its CA. A context of
 * another cluster is never replaced: if the name is taken, it gets a number.
 */
export async function saveCredentials(
  terminal: Terminal,
  { authorityPem, servers, token }: Credentials,
  preferredName = 'default',
  replacesToken = false,
): Promise<{ readonly name: string; readonly path: string }> {
  const { Document, parseDocument } = await import('yaml')
  const paths = contextPaths(terminal)
  const file = paths.some((one) => existsSync(one)) ? await readContextFile(terminal) : undefined
  const { contexts = [], path = paths.at(-1)! } = file ?? {}
  const matching = contexts.filter((one) => one.authorityPem.trim() === authorityPem.trim())
  const existing = matching.find((one) => one.name === file?.currentContext) ?? matching[0]
  let name = existing?.name ?? preferredName
  for (let number = 2; !existing && contexts.some((one) => one.name === name); number++) {
    name = `${preferredName}-${number}`
  }

  const added = servers.filter((server) => !existing?.servers.includes(server))
  if (!replacesToken && added.length === 0 && name === file?.currentContext) return { name, path }

  const document = file ? parseDocument(await readText(path)) : new Document({ contexts: [] })
  if (existing) {
    document.setIn(
      ['contexts', contexts.indexOf(existing), 'servers'],
      [...existing.servers, ...added],
    )

    if (replacesToken) document.setIn(['contexts', contexts.indexOf(existing), 'token'], token)
  } else {
    document.addIn(
      ['contexts'],
      document.createNode({ name, servers, authority: authorityPem, token }),
    )
  }

  document.set('currentContext', name)
  await writePrivately(path, document.toString())
  return { name, path }
}

/** Replaces the context file, readable only by its owner. Raises INVALID_ARGUMENT. */
export async function writePrivately(path: string, text: string): Promise<void> {
  const { writeFileDurably } = await import('@keelson/shared/exec')
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 })
    await writeFileDurably(existsSync(path) ? await realpath(path) : path, text, { mode: 0o600 })
  } catch (error) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot write ${path}: ${errorChain(error)}`, {
      details: ['set KEELSON_CONFIG to a file that you can write'],
    })
  }
}
