/**
 * Records exactly what the inventory collectors read, as a tree that can be replayed. A name that
 * was only listed becomes an empty directory, so it cannot be mistaken for a file with content.
 */
import { lstatSync, readlinkSync, statSync } from 'node:fs'
import { posix } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { InventorySources } from '../source-types.ts'
import type { SysReader } from '../sysfs/index.ts'
import {
  type RecordedOutputs,
  type RecordedProbe,
  type RecordedToolResult,
  recordedProbe,
} from './recorded-outputs.ts'
import { trimFile, trimOutput } from './trim.ts'

/** A recording of a node. Paths are absolute, as on the node, and contain no symlinks. */
export interface Recording {
  readonly files: ReadonlyMap<string, Buffer>
  /** By path of the link: what it points to, relative to its directory. */
  readonly links: ReadonlyMap<string, string>
  /** Paths that exist and have no recorded content. */
  readonly names: ReadonlySet<string>
  /** Times of change that were asked for, in epoch milliseconds. */
  readonly times: ReadonlyMap<string, number>
  readonly answers: RecordedOutputs
}

/** Sources that note what they are asked, and what they have noted so far. */
export function recordSources(sources: InventorySources): {
  readonly sources: InventorySources
  readonly recording: Recording
} {
  const { reader, recording } = recordReader(sources.reader)
  const tools: RecordedToolResult[] = []
  const disks: Record<string, RecordedProbe> = {}
  const { askGpus, probe, runner } = sources
  const answers: { -readonly [K in keyof RecordedOutputs]: RecordedOutputs[K] } = {
    ...(runner && { tools }),
    disks,
  }

  return {
    recording: { ...recording, answers },
    sources: {
      reader,
      probe: {
        async examine(request) {
          const result = await probe.examine(request)
          disks[request.kernelName] = recordedProbe(result)
          return result
        },
      },
      runner: runner && {
        async run(command) {
          const line = [command.file, ...command.args]
          try {
            const result = await runner.run(command)
            const { exitCode, stdout } = result
            tools.push({ command: line, exitCode, stdout: trimOutput(command.file, stdout) })
            return result
          } catch (cause) {
            const { code, message } = KeelsonError.from(cause)
            tools.push({ command: line, error: { code, message } })
            throw cause
          }
        },
      },
      askGpus:
        askGpus &&
        (async (addresses, signal) => {
          const details = await askGpus(addresses, signal)
          answers.gpus = typeof details === 'string' ? details : Object.fromEntries(details)
          return details
        }),
    },
  }
}

/** Links of the kernel that lead out of the tree, or to another process each time. */
const MAGIC = /^\/proc\/(self|\d+\/root)$/
const MAX_LINKS = 40

function recordReader(reader: SysReader) {
  const files = new Map<string, Buffer>()
  const links = new Map<string, string>()
  const names = new Set<string>()
  const times = new Map<string, number>()

  /** Notes the links on the way, and returns where it leads. */
  function follow(path: string): string {
    const ahead = path.split('/').filter(Boolean)
    let place = '/'
    for (let passed = 0; ahead.length > 0;) {
      const next = posix.join(place, ahead.shift()!)
      const target = MAGIC.test(next) ? undefined : noteLink(next)
      if (target === undefined || ++passed > MAX_LINKS) place = next
      else ahead.unshift(...target.split('/').filter(Boolean))
    }

    return place
  }

  /** A symlink's target as on the node; undefined if the path is not a symlink. */
  function noteLink(path: string): string | undefined {
    const target = quietly(() =>
      lstatSync(reader.hostPath(path)).isSymbolicLink()
        ? readlinkSync(reader.hostPath(path))
        : undefined,
    )
    if (target === undefined) return undefined

    const directory = posix.dirname(path)
    const relative = target.startsWith('/') ? posix.relative(directory, target) || '.' : target
    links.set(path, relative)
    return relative
  }

  function noteContent<T extends Buffer | string | undefined>(path: string, content: T): T {
    if (content !== undefined) {
      files.set(
        follow(path),
        trimFile(path, typeof content === 'string' ? Buffer.from(content) : content),
      )
    } else if (reader.exists(path)) {
      names.add(follow(path))
    }

    return content
  }

  const recording: SysReader = {
    ...reader,
    text: (path) => noteContent(path, reader.text(path)),
    slowText: async (path) => noteContent(path, await reader.slowText(path)),
    bytes: (path, maxBytes) => noteContent(path, reader.bytes(path, maxBytes)),
    names(path) {
      const found = reader.names(path)
      if (reader.exists(path)) names.add(follow(path))

      for (const name of found) {
        const entry = posix.join(follow(path), name)
        if (noteLink(entry) === undefined) names.add(entry)
      }

      return found
    },
    linkName(path) {
      follow(path)
      return reader.linkName(path)
    },
    realPath(path) {
      const real = reader.realPath(path)
      if (real !== undefined) names.add(follow(path))
      return real
    },
    exists(path) {
      const isThere = reader.exists(path)
      if (isThere) names.add(follow(path))
      return isThere
    },
    stamp(path) {
      const stamp = reader.stamp(path)
      const changed = quietly(() => statSync(reader.hostPath(path)).mtimeMs)
      if (changed !== undefined) {
        const place = follow(path)
        names.add(place)
        times.set(place, changed)
      }

      return stamp
    },
  }

  return { reader: recording, recording: { files, links, names, times } }
}

function quietly<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
