/**
 * The CLI's known SSH hosts, in `hosts.yaml` beside the context file: each address, its first-seen
 * host key and its node name.
 */
import { existsSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'
import { contextPaths } from '../../context/index.ts'
import type { Terminal } from '../../terminal/index.ts'
import { isSameServer } from './address.ts'

/** One SSH host. */
export interface KnownHost {
  /** "ssh://root@10.0.0.5". */
  readonly ssh: string
  /** "SHA256:…". */
  readonly key: string
  /** Empty until it is enrolled. */
  readonly node: string
  /** The user of the last login. */
  readonly user?: string
}

/** All of them. Raises INVALID_ARGUMENT when the file cannot be read or understood. */
export async function readKnownHosts(terminal: Terminal): Promise<readonly KnownHost[]> {
  const path = pathOf(terminal)
  let text: string
  try {
    text = await readFile(path, 'utf8')
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${path}`, { cause })
  }

  const { parse } = await import('yaml')
  const hosts: unknown = parse(text)?.hosts
  const isHost = (each: unknown): each is KnownHost =>
    ['ssh', 'key', 'node'].every((field) => typeof Object(each)[field] === 'string')
  if (Array.isArray(hosts) && hosts.every(isHost)) return hosts
  throw new KeelsonError('INVALID_ARGUMENT', `${path} is not a list of known hosts`)
}

/** Saves an SSH host, replacing its entry. Other users' entries for the server get its key too. */
export async function rememberHost(terminal: Terminal, host: KnownHost): Promise<void> {
  const others = (await readKnownHosts(terminal)).filter(({ ssh }) => ssh !== host.ssh)
  const updated = others.map((one) =>
    isSameServer(one.ssh, host.ssh) ? { ...one, key: host.key } : one,
  )

  await write(terminal, [...updated, host])
}

/** Records the address a node has; without one, that its address is no node's any more. */
export async function recordNode(terminal: Terminal, node: string, ssh?: string): Promise<void> {
  const hosts = await readKnownHosts(terminal)

  const nodeAt = (host: KnownHost) => {
    if (host.ssh === ssh) return node
    return host.node === node ? '' : host.node
  }

  if (hosts.some((host) => host.node !== nodeAt(host))) {
    await write(
      terminal,
      hosts.map((host) => ({ ...host, node: nodeAt(host) })),
    )
  }
}

async function write(terminal: Terminal, hosts: readonly KnownHost[]): Promise<void> {
  const { stringify } = await import('yaml')
  const path = pathOf(terminal)
  await mkdir(dirname(path), { recursive: true })
  await writeFileDurably(path, stringify({ hosts }))
}

function pathOf(terminal: Terminal): string {
  return besideContext(terminal, 'hosts.yaml')
}

/** A path beside the context file in use; without one, in the user's configuration. */
export function besideContext(terminal: Terminal, name: string): string {
  const paths = contextPaths(terminal)
  return join(dirname(paths.find((path) => existsSync(path)) ?? paths.at(-1) ?? ''), name)
}
