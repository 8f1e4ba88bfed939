/**
 * Reads and writes the CLI configuration file (addresses, CA and token) that a coordinator creates
 * for its first user.
 */
import { existsSync } from 'node:fs'
import { link, mkdir, readFile, rename, unlink } from 'node:fs/promises'
import { dirname } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import { parse, stringify } from 'yaml'

/** Where and as whom the command line calls. */
export interface CliContext {
  readonly servers: readonly string[]
  readonly authority: string
  readonly token: string
}

/** Token of the context in a file that exists; undefined if there is none. */
export async function readContextToken(path: string): Promise<string | undefined> {
  if (!existsSync(path)) return undefined

  const file: unknown = parse(await readFile(path, 'utf8'))
  const contexts = (file as { contexts?: { name?: string; token?: string }[] } | null)?.contexts
  return contexts?.find((context) => context.name === 'default')?.token
}

/** Writes a file (0600) with one context, named "default", and the directory it is in. */
export async function writeContext(path: string, context: CliContext): Promise<void> {
  const file = { currentContext: 'default', contexts: [{ name: 'default', ...context }] }
  const text = stringify(file)

  // A restart on a full disk must succeed, or nothing would report the disk.
  if (existsSync(path) && (await readFile(path, 'utf8')) === text) return

  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  await writeFileDurably(path, text, { mode: 0o600 })
}

/** Replaces the CA certificates of the context, if it exists. Coordinators may share the file. */
export async function updateContextAuthority(path: string, authority: string): Promise<void> {
  if (!existsSync(path)) return

  // Pretty errors quote the file, and with it the token.
  const file = parse(await readFile(path, 'utf8'), { prettyErrors: false })
  const context = file?.contexts?.find(({ name }: { name?: string }) => name === 'default')
  if (!context || context.authority === authority) return

  context.authority = authority

  const draft = `${path}.${process.pid}.ca`
  await writeFileDurably(draft, stringify(file), { mode: 0o600 })
  await rename(draft, path)
}

/** Like `writeContext`, but keeps a file that exists: coordinators on one host may share it. */
export async function createContext(path: string, context: CliContext): Promise<void> {
  const draft = `${path}.${process.pid}`
  await writeContext(draft, context)

  try {
    await link(draft, path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  } finally {
    await unlink(draft)
  }
}
